#include "cloud-broker/adapters/clock_watch.h"

#include <utility>

#include "common/base/log.h"

namespace edgelog::broker {

namespace {

constexpr Duration clock_store_interval = seconds(300);  // well below ClockGuard::large_jump
constexpr Duration clock_note_time = seconds(86'400);

// A lost history is no reason to refuse the start. With one that ends in 1970, ages begin again and nothing goes early.
std::optional<cluster::ClockHistory> load_clock_history(cluster::ClockFile& file) {
  auto history = file.load();
  if (history) return std::move(*history);
  LOG(warning, "{}; it is replaced, and retention counts from now", history.error().what);
  return cluster::ClockHistory{};
}

}  // namespace

ClockWatch::ClockWatch(io::Loop& loop, port::Disk& disk, http::Readiness& readiness)
    : file_(disk),
      guard_(load_clock_history(file_)),
      readiness_(readiness),
      next_store_(loop, [this] { store(); }),
      note_ends_(loop, [this] { readiness_.note("clock", {}); }) {}

void ClockWatch::start() {
  started_ = true;
  store();
}

WallMillis ClockWatch::read(Instant now, WallMillis wall) {
  const WallMillis time = guard_.read(now, wall);
  if (const auto news = guard_.take_news()) {
    LOG(warning, "{}", *news);
    readiness_.note("clock", {*news});
    note_ends_.wake_at(now + clock_note_time);
    notices_.add();
    if (started_) store();
  }
  return time;
}

void ClockWatch::store() {
  file_.store(guard_.history());
  next_store_.wake_at(io::boottime_now() + clock_store_interval);
}

void ClockWatch::list_metrics(MetricList& list) const {
  list.add("edgelog_broker_clock_jumps_total", "jumps of a single broker's clock, and starts after a long stop",
           notices_);
}

}  // namespace edgelog::broker
