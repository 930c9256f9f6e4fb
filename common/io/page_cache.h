#pragma once
// Asks and fills the kernel's page cache, so that the loop need not wait for a disk.
#include <cstddef>
#include <cstdint>

namespace edgelog::io {

// Asks about one open file. The kernel answers only for a mapping, and making one costs several times as much as the
// question, so it keeps its mapping and never touches it. One thread.
class CachedPages {
 public:
  explicit CachedPages(int fd) : fd_(fd) {}
  CachedPages(const CachedPages&) = delete;
  ~CachedPages() { unmap(); }

  // Starts no I/O. True also where the file system cannot tell.
  bool has(std::uint64_t at, std::uint64_t size);

 private:
  void unmap();

  const int fd_;
  char* mapped_ = nullptr;
  std::uint64_t from_ = 0;
  std::size_t length_ = 0;
};

// Blocks until the bytes are cached. Meanwhile it keeps `ahead` more bytes in the disk's queue. Any thread.
void fill_cache(int fd, std::uint64_t at, std::uint64_t size, std::uint64_t ahead);

}  // namespace edgelog::io
