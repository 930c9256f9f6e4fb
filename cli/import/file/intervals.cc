#include "cli/import/file/intervals.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include "cli/import/file/course.h"
#include "common/text/iso8601.h"

namespace edgelog::ops::importing {
namespace {

constexpr std::int64_t hour_ms = 3'600'000, month_ms_min = 27 * day_ms;

// For a midnight in any zone from -10:00 to +13:00, this is the local day.
std::int64_t day_near(std::int64_t time_ms) { return (time_ms + 13 * hour_ms) / day_ms; }

std::optional<std::int64_t> day_beginning_at(std::int64_t time_ms, const MomentsOfLocal& zone) {
  for (const std::int64_t day : {time_ms / day_ms, time_ms / day_ms + 1})
    if (zone && zone(day * day_ms).before_ms == time_ms) return day;
  return std::nullopt;
}

std::int64_t days_in_months(std::int64_t day, std::int64_t months) {
  const text::Date date = text::date_of(day);
  const std::int64_t month = date.month - 1 + months;
  text::Date later{date.year + month / 12, month % 12 + 1, date.day};
  while (!text::exists(later)) --later.day;
  return text::days_of(later) - day;
}

}  // namespace

std::uint32_t Intervals::hash_of(std::string_view value) {
  return static_cast<std::uint32_t>(Changes::hash_of(value) >> 32) | 1;
}

void Intervals::add(std::int64_t time_ms, std::string_view value) {
  if (time_ms >= last_ms_) last_hash_ = std::exchange(last_ms_, time_ms) == time_ms ? 0 : hash_of(value);
  const std::int64_t previous_ms = std::exchange(previous_ms_, time_ms);
  if (previous_ms >= 0 && previous_ms != time_ms) add_step(previous_ms, time_ms);
}

void Intervals::add_step(std::int64_t from_ms, std::int64_t to_ms) {
  constexpr std::size_t steps_max = 16;
  const std::int64_t step_ms = std::abs(to_ms - from_ms), days = (step_ms + hour_ms) / day_ms;
  const bool is_whole_days = days > 0 && step_ms <= days * day_ms + hour_ms;  // The clocks may have changed.
  ++step_count_;
  ++steps_[is_whole_days ? days * day_ms : step_ms];
  if (steps_.size() > steps_max) steps_.erase(std::prev(steps_.end()));
  keeps_day_of_month_ = keeps_day_of_month_ && step_ms >= month_ms_min &&
                        text::date_of(day_near(from_ms)).day == text::date_of(day_near(to_ms)).day;
}

// Longer steps are gaps, so the shortest one is the length, provided that most steps are about as short.
void Intervals::find_length() {
  const auto [shortest_ms, exact] = *steps_.begin();
  std::int64_t similar = 0;
  for (const auto& [step_ms, count] : steps_)
    if (4 * step_ms <= 5 * shortest_ms) similar += count;
  const std::int64_t months = keeps_day_of_month_ ? (shortest_ms + 15 * day_ms) / (30 * day_ms + 10 * hour_ms) : 0;
  const bool may_be_gap = step_count_ == 1 && shortest_ms > day_ms && months != 1;
  if (2 * similar <= step_count_ || may_be_gap) return;
  length_months_ = months;
  if (months > 0) return;
  // Where steps vary, as those of bills do, the next one may be shorter than all before it.
  const bool varies = exact < similar || shortest_ms >= month_ms_min;
  length_ms_ = varies ? shortest_ms / 8 * 7 : shortest_ms;
}

void Intervals::finish(MomentsOfLocal zone, std::int64_t now_ms) {
  if (steps_.empty()) return;
  zone_ = std::move(zone);
  now_ms_ = now_ms;
  find_length();
}

std::int64_t Intervals::length_at(std::int64_t start_ms) const {
  const std::optional<std::int64_t> local_day = day_beginning_at(start_ms, zone_);
  const std::int64_t day = local_day.value_or(day_near(start_ms));
  const std::int64_t length_ms = length_months_ > 0 ? days_in_months(day, length_months_) * day_ms : length_ms_;
  // Times such as 23:59, or the last day of a month, lie at the end of their interval.
  if (start_ms % 300'000 != 0 || (length_ms > 7 * day_ms && text::date_of(day + 1).day == 1)) return 0;
  if (local_day && length_ms % day_ms == 0) return zone_(*local_day * day_ms + length_ms).before_ms - start_ms;
  return length_ms > hour_ms ? length_ms - hour_ms : length_ms;  // Summer time may begin within it.
}

std::int64_t Intervals::end_of(std::int64_t start_ms) const {
  return std::max(start_ms + 1, std::min(start_ms + length_at(start_ms), now_ms_));
}

}  // namespace edgelog::ops::importing
