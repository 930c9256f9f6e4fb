#pragma once
// Asks and fills the kernel's page cache, so that the loop need not wait for a disk. Any thread.
#include <cstdint>

namespace edgelog::io {

// Starts no I/O. True also where the file system cannot tell.
bool is_cached(int fd, std::uint64_t at, std::uint64_t size);
// Blocks until the bytes are cached. Meanwhile it keeps `ahead` more bytes in the disk's queue.
void fill_cache(int fd, std::uint64_t at, std::uint64_t size, std::uint64_t ahead);

}  // namespace edgelog::io
