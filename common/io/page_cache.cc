#include "common/io/page_cache.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

namespace edgelog::io {

// Not RWF_NOWAIT: a miss there starts readahead on the calling thread.
bool is_cached(int fd, std::uint64_t at, std::uint64_t size) {
  static const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const std::uint64_t from = at - at % page;
  const auto length = static_cast<std::size_t>(at + size - from);
  void* const mapped = ::mmap(nullptr, length, PROT_READ, MAP_SHARED, fd, static_cast<off_t>(from));
  if (mapped == MAP_FAILED) return true;
  std::vector<unsigned char> pages(static_cast<std::size_t>((length + page - 1) / page));
  const bool known = ::mincore(mapped, length, pages.data()) == 0;
  ::munmap(mapped, length);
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
