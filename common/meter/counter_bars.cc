// A counter's share of the bars. It loses nothing in a pause, but a pause across the edge of a bar moves use into the
// next one, and puts both in doubt.
#include <cmath>

#include "common/meter/bar_parts.h"
#include "common/meter/fields.h"
#include "common/meter/running_counter.h"

namespace edgelog::meter {
namespace {

std::string_view name_of(Doubt doubt) {
  constexpr std::string_view names[] = {"",     "first_reading", "huge_rise", "unconfirmed",
                                        "fall", "correction",    "overlap"};
  return names[static_cast<std::size_t>(doubt)];
}

// So much time in the wrong bar is too much for any meter.
bool is_far(std::int64_t ms, Span bar) { return ms > std::min(bar.length_ms() * 9 / 8, misplaced_ms_max); }
// So much is too much for a meter that is usually read more often.
bool is_noticeable(std::int64_t ms, Span bar) {
  return ms > std::max<std::int64_t>(3 * 3'600'000, bar.length_ms() / 100);
}

// A reading that the counter has believed or doubted, with the time since the one before it.
struct TimedStep : Step {
  Span time;
  double change = 0;  // of the display
  bool is_replacement = false;

  double rate() const { return used.value_or(0) / static_cast<double>(std::max<std::int64_t>(1, time.length_ms())); }
};

std::vector<TimedStep> timed_steps(std::span<const Reading> readings, const Charting& charting) {
  std::vector<Step> steps(readings.size());
  RunningCounter counter(
      charting.field, 0, [&steps](std::size_t index) -> Step& { return steps[index]; }, charting.replacements);
  for (const Reading& reading : readings) counter.add(reading);
  counter.finish();
  std::vector<TimedStep> timed;
  for (std::size_t i = 0, last = 0; i < steps.size(); ++i) {
    if (!steps[i].used && !steps[i].in_doubt()) continue;
    timed.push_back(
        {steps[i], {readings[last].time_ms, readings[i].time_ms}, readings[i].value - readings[last].value});
    timed.back().is_replacement = std::ranges::count(counter.exchanges(), i, &RunningCounter::Exchange::index) > 0;
    last = i;
  }
  return timed;
}

class CounterBars {
 public:
  CounterBars(std::span<const Reading> readings, const Charting& charting)
      : readings_(readings), charting_(charting), steps_(timed_steps(readings, charting)) {}

  void fill(Bar& bar, Span span) const {
    const Span own = span.within(charting_.service.counted);
    if (own.length_ms() <= 0) return;
    const bool has_intervals = bar.used.has_value(), ends_service = own.to_ms == charting_.service.counted.to_ms;
    const std::size_t first = first_step_from(own.from_ms);
    std::size_t end = first_step_from(own.to_ms);
    const bool has_part_of_next = ends_service && end < steps_.size() && steps_[end].time.from_ms < own.to_ms;
    if (has_part_of_next) ++end;
    if (!has_part_of_next && !has_reading_in(own)) return;
    bar.used = bar.used.value_or(0);
    for (std::size_t i = first; i < end; ++i) add_step(bar, span, i, has_intervals);
    const std::int64_t excess_ms = own.length_ms() == span.length_ms() ? excess_of(first, end, span, *bar.used) : 0;
    if (first < end && steps_[first].used > 0) check_start(bar, span, first, excess_ms > 0);
    if (end > 0 && !has_part_of_next) check_end(bar, span, end, excess_ms < 0, has_intervals);
  }

 private:
  void check_start(Bar& bar, Span span, std::size_t first, bool is_too_long) const {
    if (is_too_long || misplaces(first, span.within(charting_.service.counted).from_ms, span, *bar.used))
      bar.add_remark({"pause", steps_[first].time.to_ms, steps_[first].used.value_or(0)});
  }

  void check_end(Bar& bar, Span span, std::size_t end, bool is_too_short, bool has_intervals) const {
    const bool lacks_rest = end < steps_.size()
                                ? misplaces(end, span.within(charting_.service.counted).to_ms, span, *bar.used)
                                : !has_intervals && ends_early(span);
    if (is_too_short || lacks_rest) bar.add_remark({"silence", steps_[end - 1].time.to_ms});
  }

  std::size_t first_step_from(std::int64_t ms) const {
    const auto booked = [](const TimedStep& step) { return booked_at(step.time.to_ms); };
    return static_cast<std::size_t>(std::ranges::lower_bound(steps_, ms, {}, booked) - steps_.begin());
  }

  // A first reading that closes a bar only opens the next one.
  bool has_reading_in(Span span) const {
    const auto booked = [](const Reading& reading) { return booked_at(reading.time_ms); };
    const auto found = std::ranges::lower_bound(readings_, span.from_ms, {}, booked);
    if (found == readings_.end() || booked(*found) >= span.to_ms) return false;
    return found != readings_.begin() || found->time_ms < span.to_ms;
  }

  void add_step(Bar& bar, Span span, std::size_t i, bool has_intervals) const {
    const TimedStep& step = steps_[i];
    const std::int64_t whole_ms = step.time.length_ms(),
                       own_ms = step.time.within(charting_.service.counted).length_ms();
    const double share = own_ms < whole_ms ? static_cast<double>(own_ms) / static_cast<double>(whole_ms) : 1;
    const double used = share * step.used.value_or(0);
    *bar.used += used;
    if (used > bar.largest_step.value) bar.largest_step = {step.time.to_ms, used};
    if (i == 0 && (has_intervals || begins_in_time(span))) return;
    if (step.doubt == Doubt::fall && step.is_replacement)
      bar.add_remark({"replaced", step.time.to_ms, step.change});
    else if (step.in_doubt())
      bar.add_remark({name_of(step.doubt), step.time.to_ms, step.used.value_or(step.change)});
    else if (share < 1 && used > 0 && whole_ms > long_pause_ms)
      bar.add_remark({name_of(Doubt::overlap), step.time.to_ms, *step.used});
    else if (stands_out(i))
      bar.add_remark({name_of(Doubt::huge_rise), step.time.to_ms, *step.used});
  }

  bool begins_in_time(Span span) const {
    return steps_[0].time.to_ms - std::max(span.from_ms, charting_.service.expected.from_ms) <= span.length_ms() / 100;
  }

  // A meter that is seldom read can be exchanged for a higher one without a huge rise. Unlike the start of a heating
  // season, such a step also dwarfs those after it.
  bool stands_out(std::size_t i) const {
    constexpr double factor = 5, units_min = 100;
    const TimedStep& step = steps_[i];
    const Quantity* const quantity = quantity_of(charting_.field);
    if (step.time.length_ms() < seldom_read_ms || steps_.size() < 4 || !quantity ||
        step.used.value_or(0) < units_min * quantity->per_unit)
      return false;
    for (std::size_t other = i - std::min(i, history - 1); other < std::min(steps_.size(), i + 1 + confirmations);
         ++other)
      if (other != i && factor * steps_[other].rate() >= step.rate()) return false;
    return true;
  }

  // Whether step `i` takes more than a hundredth of a bar's use across the edge of that bar.
  bool misplaces(std::size_t i, std::int64_t edge_ms, Span span, double bar_used) const {
    const TimedStep& step = steps_[i];
    const std::int64_t before_ms = edge_ms - std::max(step.time.from_ms, charting_.service.counted.from_ms);
    const bool is_hole = i > 1 && step.time.length_ms() > 2 * steps_[i - 1].time.length_ms();
    if (!is_far(before_ms, span) && !(is_hole && is_noticeable(before_ms, span))) return false;
    return step.in_doubt() || step.rate() * static_cast<double>(before_ms) > bar_used / 100;
  }

  // Readings that come equally early at both edges only shift a month. Otherwise the steps from `first` to `end` last
  // so much longer than it. The result is 0 unless that moves over a hundredth of its use.
  std::int64_t excess_of(std::size_t first, std::size_t end, Span span, double bar_used) const {
    if (span.length_ms() <= misplaced_ms_max || first == 0 || first >= end || end == steps_.size()) return 0;
    const std::int64_t gained_ms = span.from_ms - steps_[first].time.from_ms,
                       lost_ms = span.to_ms - steps_[end].time.from_ms;
    const double moved =
        steps_[first].rate() * static_cast<double>(gained_ms) - steps_[end].rate() * static_cast<double>(lost_ms);
    const std::int64_t excess_ms = gained_ms - lost_ms;
    return is_noticeable(std::abs(excess_ms), span) && (excess_ms > 0 ? moved : -moved) > bar_used / 100 ? excess_ms
                                                                                                         : 0;
  }

  // A month in which a meter has died must not look like a thrifty one.
  bool ends_early(Span span) const {
    const std::int64_t last_ms = readings_.back().time_ms, usual_ms = steps_.back().time.length_ms();
    const std::int64_t end_ms = std::min(span.to_ms, charting_.service.expected.to_ms), now_ms = charting_.now_ms;
    if (end_ms > now_ms) return now_ms - last_ms > std::max(long_pause_ms, 3 * usual_ms);
    const std::int64_t rest_ms = end_ms - last_ms;
    return is_far(rest_ms, span) ||
           (is_noticeable(rest_ms, span) && rest_ms > usual_ms && now_ms - last_ms > 3 * usual_ms);
  }

  std::span<const Reading> readings_;
  const Charting& charting_;
  std::vector<TimedStep> steps_;
};

}  // namespace

void add_counter_use(std::span<Bar> bars, std::span<const Span> spans, std::span<const Reading> readings,
                     const Charting& charting) {
  if (readings.empty()) return;
  const CounterBars counter(readings, charting);
  for (std::size_t i = 0; i < spans.size(); ++i) counter.fill(bars[i], spans[i]);
}

}  // namespace edgelog::meter
