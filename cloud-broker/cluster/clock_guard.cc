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

constexpr const char* skipped_remedy =
    "Retention does not count that time, so older records and offsets stay that much longer. If the clock is wrong, "
    "check NTP. Otherwise `edgelog topic expire` counts the time and erases what is overdue.";

// Milliseconds, because a Duration ends after 292 years and a wrong clock need not.
std::int64_t ms_between(WallMillis from, WallMillis to) { return to.value() - from.value(); }

std::string rough_span(std::int64_t ms) {
  constexpr std::int64_t minute = 60'000, hour = 60 * minute, day = 24 * hour;
  if (ms >= 2 * day) return fmt::format("{} days", (ms + day / 2) / day);
  if (ms >= 2 * hour) return fmt::format("{} hours", (ms + hour / 2) / hour);
  return fmt::format("{} min", (ms + minute / 2) / minute);
}

}  // namespace

ClockGuard::ClockGuard(const std::optional<ClockHistory>& history, Mode mode)
    : history_(history.value_or(ClockHistory{})),
      has_history_(history.has_value()),
      mode_(mode),
      believed_(history_.last) {}

WallMillis ClockGuard::read(Instant now, WallMillis wall) {
  if (mode_ == Mode::cluster) return read_in_cluster(wall);
  const bool starting = believed_at_ == never;
  if (starting) believed_at_ = now;
  const WallMillis expected = starting && !has_history_ ? wall : believed_ + (now - believed_at_);
  if (starting) stop_ = {expected, std::max(expected, wall)};
  if (bridges(now, expected, wall)) return history_.last = expected;
  if (ms_between(expected, wall) > to_millis(starting ? large_jump : jump_min)) jump_ahead(expected, wall, starting);
  forget_jumps_after(wall);
  believed_at_ = now;
  return history_.last = believed_ = wall;
}

// Other brokers count whatever this one counts, so it skips all time that it cannot judge.
WallMillis ClockGuard::read_in_cluster(WallMillis wall) {
  // A machine that has booted without the time of day is still in its stop until the clock is set.
  if (!stop_ && wall < history_.last) {
    if (!std::exchange(clock_unset_, true)) skip({history_.last, WallMillis{INT64_MAX}});
    return wall;
  }
  if (!stop_) {
    stop_ = {has_history_ ? history_.last : wall, wall};
    const bool counts = !restored_ && ms_between(stop_->from, wall) <= to_millis(large_jump);
    const ClockJump earlier{WallMillis{0}, counts ? stop_->from : wall};
    if (clock_unset_)
      keep_only({&earlier, 1});
    else if (!counts)
      skip(*stop_);
  }
  if (awaits_cluster_) skip({WallMillis{0}, wall});
  const std::vector<ClockJump>& skipped = history_.jumps.skipped;
  history_.last = skipped.empty() ? wall : std::max(wall, skipped.back().to);
  return wall;
}

void ClockGuard::opened(const Found& found) {
  restored_ = found.restored;
  awaits_cluster_ = mode_ == Mode::cluster && !found.newest_append;
  if (!stop_) return;
  if (awaits_cluster_) return skip({WallMillis{0}, stop_->to});
  if (!restored_) return;
  if (!has_history_) stop_->from = std::min(stop_->from, found.newest_append.value_or(stop_->from));
  skip(*stop_);
  const std::int64_t ms = ms_between(stop_->from, stop_->to);
  if (mode_ == Mode::single && ms > to_millis(large_jump))
    news_ = fmt::format("The data was restored from a copy that is {} old. {}", rough_span(ms), skipped_remedy);
}

void ClockGuard::synchronised() {
  if (!stop_ || std::exchange(confirmed_, true) || restored_ || awaits_cluster_) return;
  const std::int64_t skipped_ms = ms_between(without_jumps(&history_.jumps, stop_->from, history_.last), history_.last);
  if (skipped_ms == 0 || skipped_ms > to_millis(confirmed_stop_max)) return;
  const ClockJump earlier{WallMillis{0}, stop_->from};
  keep_only({&earlier, 1});
  if (news_ || mode_ == Mode::cluster)
    news_.reset();
  else
    news_ = fmt::format("The clock is synchronised now, so retention counts the {} after all.", rough_span(skipped_ms));
}

bool ClockGuard::count_except(std::span<const ClockJump> skipped) {
  awaits_cluster_ = false;
  return keep_only(skipped);
}

bool ClockGuard::keep_only(std::span<const ClockJump> skipped) {
  std::vector<ClockJump> common;
  for (const ClockJump& own : history_.jumps.skipped)
    for (const ClockJump& other : skipped) {
      const ClockJump both{std::max(own.from, other.from), std::min(own.to, other.to)};
      const bool in_order = common.empty() || common.back().to <= both.from;
      if (both.from < both.to && in_order && common.size() < jumps_max) common.push_back(both);
    }
  if (common == history_.jumps.skipped) return false;
  history_.jumps.skipped = std::move(common);
  return true;
}

// `span` ends last. It takes in those that it overlaps.
void ClockGuard::skip(ClockJump span) {
  if (span.from >= span.to) return;
  std::vector<ClockJump>& skipped = history_.jumps.skipped;
  for (; !skipped.empty() && skipped.back().to > span.from; skipped.pop_back())
    span = {std::min(span.from, skipped.back().from), std::max(span.to, skipped.back().to)};
  if (skipped.size() >= jumps_max) skipped.erase(skipped.begin());
  skipped.push_back(span);
}

std::optional<std::string> ClockGuard::take_news() { return std::exchange(news_, std::nullopt); }

void ClockGuard::jump_ahead(WallMillis expected, WallMillis wall, bool starting) {
  skip({expected, wall});
  const std::string span = rough_span(ms_between(expected, wall));
  news_ = fmt::format("{}. {}",
                      starting ? fmt::format("The broker was off for {}, or the clock is that far ahead", span)
                               : fmt::format("The clock jumped {} ahead", span),
                      skipped_remedy);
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
