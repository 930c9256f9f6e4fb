#include "cloud-broker/cluster/clock_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <utility>
#include <vector>

namespace edgelog::broker::cluster {

namespace {

// 2026-01-01. An earlier time is that of a machine that has booted without a clock, even if it undoes a jump.
constexpr WallMillis earliest_real_time{1'767'225'600'000};

// Milliseconds, because a Duration ends after 292 years and a wrong clock need not.
std::int64_t ms_between(WallMillis from, WallMillis to) { return to.value() - from.value(); }

std::string rough_span(std::int64_t ms) {
  constexpr std::int64_t minute = 60'000, hour = 60 * minute, day = 24 * hour;
  if (ms >= 2 * day) return fmt::format("{} days", (ms + day / 2) / day);
  if (ms >= 2 * hour) return fmt::format("{} hours", (ms + hour / 2) / hour);
  return fmt::format("{} min", (ms + minute / 2) / minute);
}

}  // namespace

ClockGuard::ClockGuard(const std::optional<ClockHistory>& history)
    : history_(history.value_or(ClockHistory{})), has_history_(history.has_value()), believed_(history_.last) {}

WallMillis ClockGuard::read(Instant now, WallMillis wall) {
  const bool starting = believed_at_ == never;
  if (starting) believed_at_ = now;
  const WallMillis expected = starting && !has_history_ ? wall : believed_ + (now - believed_at_);
  if (bridges(now, expected, wall)) return history_.last = expected;
  if (ms_between(expected, wall) > to_millis(starting ? large_jump : jump_min)) jump_ahead(expected, wall, starting);
  forget_jumps_after(wall);
  believed_at_ = now;
  return history_.last = believed_ = wall;
}

std::optional<std::string> ClockGuard::take_news() { return std::exchange(news_, std::nullopt); }

void ClockGuard::jump_ahead(WallMillis expected, WallMillis wall, bool starting) {
  std::vector<ClockJump>& skipped = history_.jumps.skipped;
  if (skipped.size() >= jumps_max) skipped.erase(skipped.begin());
  skipped.push_back({expected, wall});
  const std::string span = rough_span(ms_between(expected, wall));
  news_ = fmt::format(
      "{}. Retention does not count that time, so older records and offsets stay that much longer. If the clock is "
      "wrong, check NTP. To count the time, stop the broker and delete the file `clock` in its data directory.",
      starting ? fmt::format("The broker was off for {}, or the clock is that far ahead", span)
               : fmt::format("The clock jumped {} ahead", span));
}

// Whether `expected` is used in place of a clock that is far behind it.
bool ClockGuard::bridges(Instant now, WallMillis expected, WallMillis wall) {
  const std::int64_t back_ms = ms_between(wall, expected);
  const Instant since = std::exchange(bridging_since_, never);
  if (back_ms <= to_millis(large_jump)) {
    if (since != never) news_ = "The clock has caught up, and the broker follows it again.";
    return false;
  }
  history_.jumps.undone = wall >= earliest_real_time && undoes_last_jump(back_ms);
  if (history_.jumps.undone || (since != never && now - since >= bridge_max)) {
    news_ = fmt::format(
        "The clock went back by {}, and the broker follows it. Records that were written at a later time {}. If the "
        "clock is wrong, check NTP.",
        rough_span(back_ms), history_.jumps.undone ? "count as written now" : "do not expire before that time");
    return false;
  }
  if (since == never)
    news_ = fmt::format(
        "The clock is {} behind the last time that the broker knew. The broker continues from that time for up to {}, "
        "then follows the clock. Check NTP.",
        rough_span(back_ms), rough_span(to_millis(bridge_max)));
  bridging_since_ = std::min(since, now);
  return true;
}

bool ClockGuard::undoes_last_jump(std::int64_t back_ms) const {
  const std::vector<ClockJump>& skipped = history_.jumps.skipped;
  return !skipped.empty() &&
         std::abs(ms_between(skipped.back().from, skipped.back().to) - back_ms) <= to_millis(large_jump);
}

// The clock is about to run through these spans after all.
void ClockGuard::forget_jumps_after(WallMillis wall) {
  std::vector<ClockJump>& skipped = history_.jumps.skipped;
  while (!skipped.empty() && skipped.back().from >= wall) skipped.pop_back();
  if (!skipped.empty()) skipped.back().to = std::min(skipped.back().to, wall);
}

}  // namespace edgelog::broker::cluster
