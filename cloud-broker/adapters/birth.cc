#include "cloud-broker/adapters/birth.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "common/io/loop.h"

namespace edgelog::broker {

Birth birth_of(const std::string& data_directory) {
  struct statx lock{};
  const std::string path = fmt::format("{}/{}", data_directory, disklog::lock_file);
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME | STATX_CTIME | STATX_MTIME, &lock) != 0)
    return {io::wall_now(), "unknown", false};
  // Nothing ever writes to this file. Its change time is only the second choice, because chown changes it too.
  const statx_timestamp born = (lock.stx_mask & STATX_BTIME) != 0 ? lock.stx_btime : lock.stx_ctime;
  const auto nanoseconds_of = [](statx_timestamp time) { return time.tv_sec * 1'000'000'000LL + time.tv_nsec; };
  constexpr std::int64_t creation_ns = 100'000'000;  // some file systems read the clock once for each time of a file
  return {io::wall_now(), std::to_string(nanoseconds_of(born)),
          nanoseconds_of(born) > nanoseconds_of(lock.stx_mtime) + creation_ns};
}

}  // namespace edgelog::broker
