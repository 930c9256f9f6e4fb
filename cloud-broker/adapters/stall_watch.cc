#include "cloud-broker/adapters/stall_watch.h"

#include <condition_variable>
#include <mutex>
#include <utility>

#include "common/base/log.h"

namespace edgelog::broker {

namespace {
constexpr Duration disk_look_interval = milliseconds(500);
constexpr int loop_silence_seconds_max = 5;
}  // namespace

StallWatch::StallWatch(io::Loop& loop, Store& store, http::Readiness& readiness)
    : readiness_(readiness),
      timer_(loop, [this] { look_at_disk(); }),
      disk_(store, timer_),
      watcher_([this](const std::stop_token& stop) { watch_loop(stop); }) {
  timer_.wake_at(timer_.now() + disk_look_interval);
}

void StallWatch::look_at_disk() {
  silent_seconds_ = 0;
  timer_.wake_at(timer_.now() + disk_look_interval);
  disk_.check();
  const std::string problem = disk_.problem();
  const bool hung = std::exchange(hangs_, !problem.empty());
  if (hangs_) {
    if (!hung) LOG(error, "{}", problem);
    readiness_.set("sync", problem);
  } else if (hung) {
    LOG(info, "the disk works again");
    readiness_.clear("sync");
  }
}

void StallWatch::watch_loop(const std::stop_token& stop) {
  std::mutex mutex;
  std::condition_variable_any stopping;
  std::unique_lock lock(mutex);
  while (!stopping.wait_for(lock, stop, std::chrono::seconds(1), [&stop] { return stop.stop_requested(); })) {
    if (++silent_seconds_ < loop_silence_seconds_max)
      readiness_.clear("loop");
    else
      readiness_.set("loop",
                     "The broker is blocked and answers no client, most likely because the disk hangs. Check the "
                     "device and the kernel log.");
  }
}

}  // namespace edgelog::broker
