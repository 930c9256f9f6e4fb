#include "common/meter/bars.h"

#include <algorithm>
#include <cmath>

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

std::string_view name_of(Doubt doubt) {
  constexpr std::string_view names[] = {"",     "first_reading", "huge_rise", "unconfirmed",
                                        "fall", "correction",    "overlap"};
  return names[static_cast<std::size_t>(doubt)];
}

void add_remark(Bar& bar, Remark remark) {
  bar.remarks.push_back(remark);
  if (bar.remarks.size() > Bar::remarks_max)
    bar.remarks.erase(std::ranges::min_element(bar.remarks, {}, [](const Remark& one) { return std::abs(one.size); }));
}

std::size_t first_from(std::span<const Reading> readings, std::int64_t time_ms) {
  return static_cast<std::size_t>(std::ranges::lower_bound(readings, time_ms, {}, &Reading::time_ms) -
                                  readings.begin());
}

Bar bar_of(Span span, std::span<const Reading> readings, std::span<const Step> steps,
           const std::set<std::int64_t>& replaced) {
  // A step from before this time brings the use of a whole earlier bar, or of days. A day may have 25 hours.
  const std::int64_t skipped_ms = span.from_ms - std::min((span.to_ms - span.from_ms) * 9 / 8, long_pause_ms);
  Bar bar;
  for (std::size_t i = first_from(readings, span.from_ms); i < readings.size() && readings[i].time_ms < span.to_ms;
       ++i) {
    const Reading &now = readings[i], &before = readings[i > 0 ? i - 1 : 0];
    const double used = steps[i].used.value_or(0), size = steps[i].used.value_or(now.value - before.value);
    bar.used = bar.used.value_or(0);
    if (replaced.contains(now.time_ms)) {
      add_remark(bar, {"replaced", now.time_ms, size});
      continue;
    }
    *bar.used += used;
    if (used > bar.largest_step.value) bar.largest_step = {now.time_ms, used};
    if (steps[i].in_doubt())
      add_remark(bar, {name_of(steps[i].doubt), now.time_ms, size});
    else if (used > 0 && before.time_ms < skipped_ms)
      add_remark(bar, {"pause", now.time_ms, used});
  }
  return bar;
}

// The time of the last reading in the span, and until when the next one was due.
std::optional<Span> last_heard_in(Span span, std::span<const Reading> readings) {
  const std::size_t end = first_from(readings, span.to_ms);
  if (end < 2 || readings[end - 1].time_ms < span.from_ms) return std::nullopt;
  const std::int64_t last_ms = readings[end - 1].time_ms;
  return Span{last_ms, last_ms + std::max(long_pause_ms, 3 * (last_ms - readings[end - 2].time_ms))};
}

// A month in which a meter has died must not look like a thrifty one.
void note_silence(Bar& bar, Span passed, std::span<const Reading> counter, std::span<const Reading> intervals) {
  const Span heard = std::ranges::max(last_heard_in(passed, counter).value_or(Span{}),
                                      last_heard_in(passed, intervals).value_or(Span{}), {}, &Span::to_ms);
  if (heard.to_ms > 0 && heard.to_ms < passed.to_ms) add_remark(bar, {"silence", heard.from_ms});
}

// Unlike a counter, intervals never make up for the days that they lack.
void add_intervals(Bar& bar, Span span, std::span<const Reading> intervals, Span covered) {
  std::int64_t known_ms = span.from_ms;
  for (std::size_t i = first_from(intervals, span.from_ms), end = first_from(intervals, span.to_ms); i < end; ++i) {
    const auto [at_ms, used] = intervals[i];
    const IntervalShare share = share_of(intervals, at_ms, covered);
    if (share.uncovered == 0) continue;
    if (at_ms >= covered.to_ms) known_ms = std::max(known_ms, covered.to_ms);
    bar.used = bar.used.value_or(0) + used * share.uncovered;
    if (share.length_ms > 0 && at_ms - known_ms > std::max(long_pause_ms, 2 * share.length_ms))
      add_remark(bar, {"gap", at_ms});
    if (share.in_doubt())
      add_remark(bar, {name_of(Doubt::overlap), at_ms, used});
    else if (used != 0 && share.length_ms > (span.to_ms - span.from_ms) * 5 / 4)  // Months and days differ by less.
      add_remark(bar, {"long_interval", at_ms, used});
    known_ms = at_ms;
  }
}

}  // namespace

void Readings::add_counter(Reading reading) {
  constexpr std::size_t outside_max = 1'024;
  first_reading_ms_ = std::min(first_reading_ms_, reading.time_ms);
  last_reading_ms_ = std::max(last_reading_ms_, reading.time_ms);
  if (reading.time_ms >= period_.from_ms && reading.time_ms < period_.to_ms) return own_.push_back(reading);
  (reading.time_ms < period_.from_ms ? earlier_ : later_).push_back(reading);
  if (earlier_.size() + later_.size() > outside_max) trim_outside();
}

void Readings::add_interval(Reading reading) {
  if (reading.time_ms < period_.from_ms) {
    if (!interval_before_ || reading.time_ms > interval_before_->time_ms) interval_before_ = reading;
  } else if (reading.time_ms >= period_.to_ms) {
    if (!interval_after_ || reading.time_ms < interval_after_->time_ms) interval_after_ = reading;
  } else {
    intervals_.push_back(reading);
  }
}

// A row that states the end of its interval reaches back to the row before the period.
bool Readings::may_cover_earlier_part() const {
  return interval_before_ && first_reading_ms_ > interval_before_->time_ms &&
         are_ends(interval_before_->time_ms, std::ranges::min(intervals_, {}, &Reading::time_ms).time_ms);
}

// A counter covers other intervals only if it also has a later reading. So a meter without a counter needs no search of
// its past beyond one interval, provided that the later readings are added first.
bool Readings::wants_earlier() const {
  if (!intervals_.empty() && (!interval_before_ || may_cover_earlier_part())) return true;
  const bool may_cover_intervals = !intervals_.empty() && !later_.empty();
  return (!own_.empty() || may_cover_intervals) && !has_enough(earlier_, history);
}

bool Readings::wants_later() const {
  if (!intervals_.empty() && (!interval_after_ || last_reading_ms_ < interval_after_->time_ms)) return true;
  return !own_.empty() && !has_enough(later_, confirmations);
}

bool Readings::wants_intervals() const { return !intervals_.empty() && !(interval_before_ && interval_after_); }

void Readings::trim_outside() {
  sort_by_time(later_);
  keep_first_few(later_);
  sort_by_time(earlier_);
  std::ranges::reverse(earlier_);
  keep_first_few(earlier_);
  std::ranges::reverse(earlier_);
}

std::vector<Bar> Readings::bars(std::span<const Span> spans, std::string_view field,
                                const std::set<std::int64_t>& replaced, std::int64_t now_ms) && {
  trim_outside();
  std::vector<Reading> counter = std::move(own_);
  sort_by_time(counter);
  counter.insert(counter.begin(), earlier_.begin(), earlier_.end());
  counter.insert(counter.end(), later_.begin(), later_.end());
  const std::vector<Step> steps = steps_of(counter, 0, field);
  const Span covered = counter.empty() ? Span{} : Span{first_reading_ms_, last_reading_ms_};
  if (interval_before_) intervals_.insert(intervals_.begin(), *interval_before_);
  if (interval_after_) intervals_.push_back(*interval_after_);
  sort_by_time(intervals_);

  std::vector<Bar> all;
  all.reserve(spans.size());
  for (const Span& span : spans) {
    Bar& bar = all.emplace_back(bar_of(span, counter, steps, replaced));
    add_intervals(bar, span, intervals_, covered);
    const bool ends_covered = span.to_ms > covered.from_ms && span.to_ms <= covered.to_ms;
    note_silence(bar, {span.from_ms, std::min(span.to_ms, now_ms)}, counter,
                 ends_covered ? std::span<Reading>() : intervals_);
  }
  return all;
}

}  // namespace edgelog::meter
