#include "cloud-broker/adapters/descriptors.h"

#include <sys/resource.h>

#include <algorithm>

#include "common/base/log.h"

namespace edgelog::broker {

namespace {
constexpr std::size_t others = 160;  // checkpoints 64, syncs of directories, journal, admin page, libraries
// With fewer than there are partitions in use each small batch reopens its file.
constexpr std::size_t segments_min = 128, segments_max = 10'240;
constexpr std::size_t connections_min = 16;
}  // namespace

Descriptors share_descriptors(std::size_t limit, std::size_t connections_wanted) {
  const std::size_t spare = limit > others + connections_wanted ? limit - others - connections_wanted : 0;
  Descriptors out{limit, 0, std::clamp(std::max(limit / 4, spare), segments_min, segments_max)};
  const std::size_t left = limit > out.segments + others ? limit - out.segments - others : 0;
  out.connections = std::min(connections_wanted, std::max(left, connections_min));
  return out;
}

Descriptors raise_descriptors(std::size_t connections_wanted) {
  rlimit now{};
  if (::getrlimit(RLIMIT_NOFILE, &now) != 0) return share_descriptors(segments_min + others, connections_wanted);
  const rlim_t needed = connections_wanted + segments_max + others;
  if (now.rlim_cur < needed) {
    rlimit more = now;
    more.rlim_cur = std::min(now.rlim_max, needed);
    if (::setrlimit(RLIMIT_NOFILE, &more) == 0) now = more;
  }
  const auto out = share_descriptors(static_cast<std::size_t>(std::min(now.rlim_cur, needed)), connections_wanted);
  if (out.connections < connections_wanted)
    LOG(warning,
        "the process may open {} files only, so it accepts {} connections instead of {}: raise `ulimit -n` or "
        "LimitNOFILE to {}",
        out.limit, out.connections, connections_wanted, needed);
  return out;
}

}  // namespace edgelog::broker
