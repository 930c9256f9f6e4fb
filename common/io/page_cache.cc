#include "common/io/page_cache.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

namespace edgelog::io {

void CachedPages::unmap() {
  if (length_ > 0) ::munmap(mapped_, length_);
  length_ = 0;
}

// Not RWF_NOWAIT: a miss there starts readahead on the calling thread.
bool CachedPages::has(std::uint64_t at, std::uint64_t size) {
  constexpr std::size_t mapped_ahead = 16 << 20;
  static const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const std::uint64_t from = at - at % page;
  const auto length = static_cast<std::size_t>(at + size - from);
  if (from < from_ || from + length > from_ + length_) {
    unmap();
    void* const mapped = ::mmap(nullptr, length + mapped_ahead, PROT_READ, MAP_SHARED, fd_, static_cast<off_t>(from));
    if (mapped == MAP_FAILED) return true;
    mapped_ = static_cast<char*>(mapped);
    from_ = from;
    length_ = length + mapped_ahead;
  }
  std::vector<unsigned char> pages(static_cast<std::size_t>((length + page - 1) / page));
  const bool known = ::mincore(mapped_ + (from - from_), length, pages.data()) == 0;
  return !known || std::all_of(pages.begin(), pages.end(), [](unsigned char flags) { return (flags & 1) != 0; });
}

// Unlike a plain read, WILLNEED leaves no readahead mark that would make the loop's read start more I/O.
void fill_cache(int fd, std::uint64_t at, std::uint64_t size, std::uint64_t ahead) {
  constexpr std::uint64_t step = 128 << 10;  // the kernel cuts larger advice to the disk's readahead
  ::posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
  std::vector<char> ignored(step);
  for (std::uint64_t done = 0, asked = 0; done < size; done += step) {
    for (; asked <= done + ahead; asked += step)
      ::posix_fadvise(fd, static_cast<off_t>(at + asked), step, POSIX_FADV_WILLNEED);
    const auto bytes = static_cast<std::size_t>(std::min(step, size - done));
    if (::pread(fd, ignored.data(), bytes, static_cast<off_t>(at + done)) <= 0) return;
  }
}

}  // namespace edgelog::io
