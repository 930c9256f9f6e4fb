#include "common/worker/wait.h"

#include <poll.h>

#include <algorithm>

#include "common/io/loop.h"

namespace edgelog::worker {

void wait_for(Duration wait, const std::atomic<bool>& stop) {
  const Instant end = io::boottime_now() + wait;
  while (!stop) {
    const std::int64_t left = to_millis(end - io::boottime_now());
    if (left <= 0) return;
    ::poll(nullptr, 0, static_cast<int>(std::min<std::int64_t>(left, 100)));
  }
}

}  // namespace edgelog::worker
