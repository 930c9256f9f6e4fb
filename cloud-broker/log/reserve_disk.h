#pragma once
// A disk that holds back some space in the file `reserve`, where no other program can take it. That space counts
// as free, and a write that finds the disk full gets a part of it. So the broker can start and delete although another
// program has filled the disk (docs/internals/decisions/retention.md). Shard thread only.
#include <algorithm>

#include "common/port/disk.h"

namespace edgelog::broker::disklog {

class ReserveDisk final : public port::Disk {
 public:
  static constexpr std::uint64_t bytes_max = 16 << 20;

  // `disk` outlives it. Half of `reserve_bytes`, up to `bytes_max`, is taken once lock() has succeeded, and again
  // whenever the disk has room for it.
  ReserveDisk(port::Disk& disk, std::uint64_t reserve_bytes)
      : disk_(disk), wanted_(std::min(reserve_bytes / 2, bytes_max)) {}

  Status lock(std::string_view path) override;
  Result<std::uint64_t> free_bytes() override;

  // These may need space.
  Result<port::FileId> open(std::string_view path, port::OpenMode mode) override;
  Status write(port::FileId file, std::uint64_t at, std::span<const Bytes> pieces) override;
  Status reserve(port::FileId file, std::uint64_t at, std::uint64_t size) override;
  Status rename(std::string_view from, std::string_view to) override;
  Status make_directory(std::string_view path) override;

  void close(port::FileId file) override { disk_.close(file); }
  Result<std::size_t> read(port::FileId file, std::uint64_t at, MutableBytes to) override {
    return disk_.read(file, at, to);
  }
  Status truncate(port::FileId file, std::uint64_t size) override { return disk_.truncate(file, size); }
  Result<std::uint64_t> size(port::FileId file) override { return disk_.size(file); }
  void evict(port::FileId file, std::uint64_t bytes) override { disk_.evict(file, bytes); }
  bool cached(port::FileId file, std::uint64_t at, std::uint64_t size) override { return disk_.cached(file, at, size); }
  void load(port::FileId file, std::uint64_t at, std::uint64_t size, const std::function<void()>& done) override {
    disk_.load(file, at, size, done);
  }
  Status remove(std::string_view path) override { return disk_.remove(path); }
  bool remove_later(std::string_view directory) override { return disk_.remove_later(directory); }
  Result<std::vector<std::string>> list(std::string_view directory) override { return disk_.list(directory); }
  void sync(std::vector<port::FileId> files, std::vector<std::string> directories, port::Urgency urgency,
            Done done) override {
    disk_.sync(std::move(files), std::move(directories), urgency, std::move(done));
  }
  Status sync_now(port::FileId file) override { return disk_.sync_now(file); }
  Status sync_directory(std::string_view path) override { return disk_.sync_directory(path); }
  Status sync_now(const std::vector<std::string>& files, const std::vector<std::string>& directories) override {
    return disk_.sync_now(files, directories);
  }

 private:
  // Repeats `attempt` while the disk is full and there is space to give it.
  template <class Attempt>
  auto with_space(const Attempt& attempt);
  bool take(std::uint64_t bytes);
  void keep_only(std::uint64_t bytes);

  port::Disk& disk_;
  const std::uint64_t wanted_;
  std::uint64_t held_ = 0;
  bool locked_ = false;
  bool is_empty_ = false;  // The file is known to have no size.
};

}  // namespace edgelog::broker::disklog
