#include "cli/import/file/course.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "common/base/hash.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::ops::importing {

void CounterCourse::add(std::int64_t time_ms, double value) {
  double earlier = std::exchange(last_, value), later = value;
  const std::int64_t step_ms = time_ms - std::exchange(last_ms_, time_ms);
  if (readings_++ == 0 || step_ms == 0) return;
  if (step_ms < 0) std::swap(earlier, later);
  if (later > earlier) {
    ++rises_;
    // A file that is sorted newest first has the rises of a session behind its reset.
    if (++rises_since_fall_ == rises_before_reset && step_ms < 0 && fell_to_zero_) ++resets_;
  }
  if (earlier - later <= std::abs(earlier) / 1'000) return;  // A last digit may flicker.
  ++falls_;
  fell_to_zero_ = later == 0;
  if (fell_to_zero_) ++falls_to_zero_;
  if (std::exchange(rises_since_fall_, 0) >= rises_before_reset && step_ms > 0 && fell_to_zero_) ++resets_;
}

// The use of each interval falls about as often as it rises.
bool CounterCourse::keeps_falling(std::int64_t span_ms) const {
  if (falls_ < 3 || 4 * falls_ <= rises_) return false;
  const std::int64_t days = span_ms / 86'400'000;
  const bool starts_again = falls_to_zero_ == falls_ || 2 * rises_ >= 3 * falls_;
  const bool resets_daily = falls_ <= days + 1 && readings_ >= 2 * days && starts_again;
  const bool resets_each_session = 2 * resets_ >= falls_ && 4 * falls_to_zero_ >= 3 * falls_;
  return !resets_daily && !resets_each_session;
}

// A comma within a text splits it alike on both sides, so this needs no parser.
std::uint64_t Changes::hash_of(std::string_view value) {
  std::uint64_t sum = 0;
  text::skip(value, '{');
  if (value.ends_with('}')) value.remove_suffix(1);
  while (!value.empty()) {
    std::string_view member = text::take_until(value, ',');
    const std::string_view name(member.begin(), std::ranges::find(member, ':'));
    member.remove_prefix(name.size());
    text::skip(member, ':');
    const auto number = text::to_number<double>(member);
    sum += fnv1a(name, number ? std::rotl(std::bit_cast<std::uint64_t>(*number), 32) : fnv1a(member));
  }
  return sum;
}

void Changes::add(std::int64_t time_ms, std::string_view value) {
  constexpr std::size_t at_each_end_max = 20'000;
  const std::uint64_t hash = hash_of(value);
  if (std::exchange(previous_, hash) == hash) return;
  if (sorted_.size() < at_each_end_max) return sorted_.push_back({time_ms, hash});
  last_.push_back({time_ms, hash});
  if (last_.size() > at_each_end_max) last_.pop_front();
}

void Changes::finish() {
  sorted_.insert(sorted_.end(), last_.begin(), last_.end());
  last_ = {};
  std::ranges::sort(sorted_, {}, &Change::time_ms);
}

void Changes::compare(Change of_other, Likeness& likeness) const {
  const auto own = std::ranges::equal_range(sorted_, of_other.time_ms, {}, &Change::time_ms);
  if (!own.empty()) ++(std::ranges::count(own, of_other.hash, &Change::hash) > 0 ? likeness.same : likeness.other);
}

}  // namespace edgelog::ops::importing
