#include "edge-agent/adapters/system_clock.h"

#include <sys/timex.h>

#include <cstdlib>
#include <fstream>
#include <string>

#include "common/base/hash.h"
#include "common/io/loop.h"

namespace edgelog::agent {
namespace {

// The kernel's estimate of its error grows by itself once NTP stops answering. It speaks of the kernel's time, which is
// not the one that a process sees under faketime.
bool is_kept_by_ntp(WallMillis wall) {
  constexpr long error_max_us = 2'000'000;
  timex state{};
  const int result = ::ntp_adjtime(&state);
  return result >= 0 && result != TIME_ERROR && state.maxerror < error_max_us &&
         std::abs(wall.value() / 1000 - state.time.tv_sec) <= 1;
}

}  // namespace

// Every event asks for the time, so the kernel's answer serves until either clock has moved by a second.
Moment moment_now() {
  thread_local Moment asked{};
  const Instant now = io::boottime_now();
  const WallMillis wall = io::wall_now();
  if (now - asked.now >= seconds(1) || std::abs(wall.value() - asked.wall.value()) >= 1000)
    asked = {now, wall, is_kept_by_ntp(wall)};
  return {now, wall, asked.synchronised};
}

// A container's time namespace may restart the clock within one boot.
std::int64_t boot_id() {
  std::string id, offsets;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> id;
  std::getline(std::ifstream("/proc/self/timens_offsets"), offsets, '\0');
  return id.empty() ? 0 : static_cast<std::int64_t>(fnv1a(id + offsets) >> 1);
}

}  // namespace edgelog::agent
