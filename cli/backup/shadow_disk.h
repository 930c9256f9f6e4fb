#pragma once
// A data directory that can be opened without changing it, even while a broker runs on it. It takes no lock, and keeps
// what the store's recovery writes in memory. One thread.
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cli/backup/folders.h"
#include "common/io/descriptor.h"
#include "common/port/disk.h"

namespace edgelog::backup {

class ShadowDisk final : public port::Disk {
 public:
  explicit ShadowDisk(Path directory) : directory_(std::move(directory)) {}

  Result<port::FileId> open(std::string_view path, port::OpenMode mode) override;
  void close(port::FileId file) override { handles_.erase(file); }
  Result<std::size_t> read(port::FileId file, std::uint64_t at, MutableBytes to) override;
  Status write(port::FileId file, std::uint64_t at, std::span<const Bytes> pieces) override;
  Status truncate(port::FileId file, std::uint64_t size) override;
  Result<std::uint64_t> size(port::FileId file) override { return handles_.at(file).file->size; }
  Status rename(std::string_view from, std::string_view to) override;
  Status remove(std::string_view path) override;
  Result<std::vector<std::string>> list(std::string_view directory) override;
  Status make_directory(std::string_view path) override;

  Status reserve(port::FileId, std::uint64_t, std::uint64_t) override { return Ok{}; }
  Result<std::uint64_t> free_bytes() override { return std::uint64_t{1} << 40; }
  Status lock(std::string_view) override { return Ok{}; }
  // Nothing appends to a log that is only looked at, so nothing waits for a sync.
  void sync(std::vector<port::FileId>, std::vector<std::string>, port::Urgency, Done) override {}
  Status sync_now(port::FileId) override { return Ok{}; }
  Status sync_directory(std::string_view) override { return Ok{}; }
  Status sync_now(const std::vector<std::string>&, const std::vector<std::string>&) override { return Ok{}; }

 private:
  // The first `real_bytes` of the real file, with the writes on top of them. A folder that was made here is empty.
  struct File {
    Path real = {};
    std::uint64_t real_bytes = 0, size = 0;
    std::vector<std::pair<std::uint64_t, Buffer>> writes = {};
  };
  struct Handle {
    std::shared_ptr<File> file;
    io::OwnedDescriptor real;
  };
  Result<std::shared_ptr<File>> find(const std::string& path);

  const Path directory_;
  std::map<std::string, std::shared_ptr<File>> files_;  // that were opened or made; null: removed
  std::map<port::FileId, Handle> handles_;
  std::uint32_t handles_made_ = 0;
};

}  // namespace edgelog::backup
