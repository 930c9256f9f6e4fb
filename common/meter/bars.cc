#include "common/meter/bars.h"

#include <algorithm>
#include <cmath>

#include "common/meter/bar_parts.h"

namespace edgelog::meter {
namespace {

void sort_by_time(std::vector<Reading>& readings) {
  if (!std::ranges::is_sorted(readings, {}, &Reading::time_ms))
    std::ranges::stable_sort(readings, {}, &Reading::time_ms);
}

// A run of zeros must not push the true readings out.
void keep_first_few(std::vector<Reading>& readings) {
  std::vector<Reading> kept;
  for (std::size_t i = 0, zeros = 0, others = 0; i < readings.size() && others < history; ++i)
    if (++(readings[i].value == 0 ? zeros : others) <= history) kept.push_back(readings[i]);
  readings = std::move(kept);
}

bool has_enough(const std::vector<Reading>& readings, std::size_t wanted) {
  return readings.size() - static_cast<std::size_t>(std::ranges::count(readings, 0.0, &Reading::value)) >= wanted;
}

// The nearest comes first.
void keep_if_near(std::vector<Reading>& kept, Reading reading, std::int64_t edge_ms) {
  const auto distance = [edge_ms](const Reading& one) { return std::abs(one.time_ms - edge_ms); };
  kept.insert(std::ranges::upper_bound(kept, distance(reading), {}, distance), reading);
  if (kept.size() > neighbour_steps + 1) kept.pop_back();
}

}  // namespace

void Bar::add_remark(Remark remark) {
  remarks.push_back(remark);
  if (remarks.size() > remarks_max)
    remarks.erase(std::ranges::min_element(remarks, {}, [](const Remark& one) { return std::abs(one.size); }));
}

void Bar::add(const Bar& other) {
  if (other.used) used = used.value_or(0) + *other.used;
  for (const Remark& remark : other.remarks) add_remark(remark);
  if (other.largest_step.value > largest_step.value) largest_step = other.largest_step;
}

void Readings::add_counter(Reading reading) {
  constexpr std::size_t outside_max = 1'024;
  first_reading_ms_ = std::min(first_reading_ms_, reading.time_ms);
  last_reading_ms_ = std::max(last_reading_ms_, reading.time_ms);
  const std::int64_t booked_ms = booked_at(reading.time_ms);
  if (booked_ms >= period_.from_ms && booked_ms < period_.to_ms) return own_.push_back(reading);
  (booked_ms < period_.from_ms ? earlier_ : later_).push_back(reading);
  if (earlier_.size() + later_.size() > outside_max) trim_outside();
}

void Readings::add_interval(Reading reading) {
  if (reading.time_ms < period_.from_ms)
    keep_if_near(intervals_before_, reading, period_.from_ms);
  else if (reading.time_ms >= period_.to_ms)
    keep_if_near(intervals_after_, reading, period_.to_ms);
  else
    intervals_.push_back(reading);
}

// A row that states the end of its interval reaches back to the row before the period.
bool Readings::may_cover_earlier_part() const {
  return !intervals_before_.empty() && first_reading_ms_ > intervals_before_[0].time_ms &&
         are_ends(intervals_before_[0].time_ms, std::ranges::min(intervals_, {}, &Reading::time_ms).time_ms);
}

// A counter covers other intervals only if it also has a later reading. So a meter without a counter needs no search of
// its past beyond one interval, provided that the later readings are added first.
bool Readings::wants_earlier() const {
  if (!intervals_.empty() && (intervals_before_.empty() || may_cover_earlier_part())) return true;
  const bool may_cover_intervals = !intervals_.empty() && !later_.empty();
  return (!own_.empty() || may_cover_intervals) && !has_enough(earlier_, history);
}

bool Readings::wants_later() const {
  if (!intervals_.empty() && (intervals_after_.empty() || last_reading_ms_ < intervals_after_[0].time_ms)) return true;
  return !own_.empty() && !has_enough(later_, confirmations);
}

bool Readings::wants_intervals() const {
  return !intervals_.empty() && (intervals_before_.empty() || intervals_after_.empty());
}

void Readings::trim_outside() {
  sort_by_time(later_);
  keep_first_few(later_);
  sort_by_time(earlier_);
  std::ranges::reverse(earlier_);
  keep_first_few(earlier_);
  std::ranges::reverse(earlier_);
}

std::vector<Reading> Readings::take_counter() {
  trim_outside();
  std::vector<Reading> counter = std::move(own_);
  sort_by_time(counter);
  counter.insert(counter.begin(), earlier_.begin(), earlier_.end());
  counter.insert(counter.end(), later_.begin(), later_.end());
  return counter;
}

std::vector<Bar> Readings::bars(std::span<const Span> spans, const Charting& charting) && {
  const std::vector<Reading> counter = take_counter();
  const Span covered = counter.empty() ? Span{} : Span{first_reading_ms_, last_reading_ms_};
  intervals_.insert(intervals_.begin(), intervals_before_.rbegin(), intervals_before_.rend());
  intervals_.insert(intervals_.end(), intervals_after_.begin(), intervals_after_.end());
  sort_by_time(intervals_);

  std::vector<Bar> all(spans.size());
  add_interval_use(all, spans, intervals_, covered, charting);
  add_counter_use(all, spans, counter, charting);
  const Span unserved{charting.service.counted.to_ms, charting.service.expected.to_ms};  // before a successor begins
  for (std::size_t i = 0; i < spans.size(); ++i)
    if (all[i].used && unserved.within(spans[i]).length_ms() > spans[i].length_ms() / 100)
      all[i].add_remark({"silence", unserved.from_ms});
  return all;
}

}  // namespace edgelog::meter
