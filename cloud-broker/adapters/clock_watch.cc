#include "cloud-broker/adapters/clock_watch.h"

#include <sys/timex.h>

#include <utility>

#include "common/base/log.h"

namespace edgelog::broker {

namespace {

constexpr Duration clock_store_interval = seconds(300);  // well below ClockGuard::large_jump
constexpr Duration clock_note_time = seconds(86'400);
constexpr Duration clock_look_interval = seconds(10);

// A time daemon clears STA_UNSYNC, and the kernel sets it again once the clock's possible error has grown to 16 s.
bool kernel_clock_synchronised() {
  timex state{};
  const int result = adjtimex(&state);
  return result >= 0 && result != TIME_ERROR && (state.status & STA_UNSYNC) == 0;
}

// A lost history is no reason to refuse the start. With one that ends in 1970, ages begin again and nothing goes early.
std::optional<cluster::ClockHistory> load_clock_history(cluster::ClockFile& file) {
  auto history = file.load();
  if (history) return std::move(*history);
  LOG(warning, "{}; it is replaced, and retention counts from now", history.error().what);
  return cluster::ClockHistory{};
}

// Only the first start on a copy notices it, and that start may fail before it has stored the time, as on a port that
// is taken. The stored time is then still from before the restore.
bool predates_restore(cluster::ClockFile& file, const std::optional<Restore>& restore) {
  constexpr Duration opening_time = seconds(60);  // from the reading that a start stores to its noticing the copy
  if (!restore) return false;
  const auto stored = file.load();
  return !stored || !*stored || (*stored)->last + opening_time < restore->at;
}

}  // namespace

ClockWatch::ClockWatch(io::Loop& loop, port::Disk& disk, http::Readiness& readiness, cluster::ClockGuard::Mode mode)
    : file_(disk),
      guard_(load_clock_history(file_), mode),
      readiness_(readiness),
      next_store_(loop, [this] { store(); }),
      note_ends_(loop, [this] { readiness_.note("clock", {}); }),
      next_look_(loop, [this] { await_synchronisation(); }) {}

void ClockWatch::start(Store& opened) {
  const StoreIdentity& identity = opened.identity();
  guard_.opened({identity.restored || predates_restore(file_, identity.last_restore), opened.newest_append()});
  await_synchronisation();
  started_ = true;
  report(io::boottime_now());
  store();
}

// A machine that has just booted starts the broker before its time daemon has an answer.
void ClockWatch::await_synchronisation() {
  if (!kernel_clock_synchronised()) return next_look_.wake_at(io::boottime_now() + clock_look_interval);
  read(io::boottime_now(), io::wall_now());  // with the step that synchronising made
  guard_.synchronised();
  if (started_) store();
}

WallMillis ClockWatch::read(Instant now, WallMillis wall) {
  const WallMillis time = guard_.read(now, wall);
  if (started_) report(now);
  return time;
}

void ClockWatch::report(Instant now) {
  const auto news = guard_.take_news();
  if (!news) return;
  LOG(warning, "{}", *news);
  readiness_.note("clock", {*news});
  note_ends_.wake_at(now + clock_note_time);
  notices_.add();
  store();
}

void ClockWatch::count_except(std::span<const ClockJump> skipped) {
  if (!guard_.count_except(skipped)) return;
  if (skipped.empty()) readiness_.note("clock", {});
  store();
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
