#include "edge-agent/adapters/log/disk_reserve.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <tuple>
#include <utility>

namespace edgelog::agent {

DiskReserve::DiskReserve(std::string path, std::int64_t bytes) : path_(std::move(path)), bytes_(bytes) { take(bytes_); }

// Where there is no room, what was taken of it goes back. The file stays, empty (log_remains.h).
bool DiskReserve::take(std::int64_t bytes) {
  const int file = open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0) return held_ = false;
  // Blocks that are there already are not asked for again.
  held_ = posix_fallocate(file, 0, bytes) == 0;
  held_ = ftruncate(file, held_ ? bytes_ : 0) == 0 && held_;
  close(file);
  return held_;
}

bool DiskReserve::take_again() { return take(2 * bytes_); }

void DiskReserve::give_back() {
  std::ignore = truncate(path_.c_str(), 0);  // a file that is gone takes no room either
  held_ = false;
}

}  // namespace edgelog::agent
