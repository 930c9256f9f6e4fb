// The intervals' share of the bars. Unlike a counter, they never make up for the time that they lack.
#include "common/meter/bar_parts.h"

namespace edgelog::meter {
namespace {

class IntervalBars {
 public:
  IntervalBars(std::span<Bar> bars, std::span<const Span> spans, Span covered, const Charting& charting)
      : bars_(bars), spans_(spans), covered_(covered), charting_(charting) {}

  void add_row(Reading row, const IntervalShare& share) {
    const Span own = share.measured.within(charting_.service.counted);
    const std::int64_t counted_ms = uncovered_ms(own);
    const std::int64_t booked_ms = booked_time(row);
    const std::size_t i = first_bar_after(booked_ms);
    if (counted_ms <= 0 || i == spans_.size() || spans_[i].from_ms > booked_ms) return;
    const double part = static_cast<double>(counted_ms) / static_cast<double>(share.measured.length_ms());
    Bar& bar = bars_[i];
    bar.used = bar.used.value_or(0) + row.value * part;
    const bool exceeds_bar = share.length_ms > spans_[i].length_ms() * 5 / 4 ||  // Months and days differ by less.
                             own.length_ms() - own.within(spans_[i]).length_ms() > misplaced_ms_max;
    if (part < 1 && share.length_ms > long_pause_ms)
      bar.add_remark({"overlap", row.time_ms, row.value});
    else if (row.value != 0 && exceeds_bar)
      bar.add_remark({"long_interval", row.time_ms, row.value});
  }

  // Call it after all rows. The bars that an interval reaches into lack what its own bar has too much.
  void add_overhang(Reading row, const IntervalShare& share) {
    const Span own = share.measured.within(charting_.service.counted);
    if (row.value == 0 || own.length_ms() <= misplaced_ms_max) return;
    const std::size_t booked = first_bar_after(booked_time(row));
    for (std::size_t i = first_bar_after(own.from_ms); i < spans_.size() && spans_[i].from_ms < own.to_ms; ++i) {
      const bool is_own = i == booked && spans_[i].from_ms <= booked_time(row);
      if (!is_own && bars_[i].used && uncovered_ms(own.within(spans_[i])) > misplaced_ms_max)
        bars_[i].add_remark({"long_interval", row.time_ms, row.value});
    }
  }

  // Call it after all rows. Months and days differ by less than an eighth of `usual_ms`.
  void add_hole(Span hole, std::int64_t usual_ms, Remark remark) {
    hole = hole.within(charting_.service.expected);
    for (std::size_t i = first_bar_after(hole.from_ms); i < spans_.size() && spans_[i].from_ms < hole.to_ms; ++i) {
      const Span part = hole.within(spans_[i]);
      if (bars_[i].used && uncovered_ms(part) > usual_ms / 8) bars_[i].add_remark(remark);
    }
  }

  // Exports come late, so the bar that is still running waits longer.
  void add_end(std::int64_t end_ms, std::int64_t usual_ms, std::int64_t row_ms) {
    std::int64_t until_ms = charting_.now_ms;
    const std::size_t running = first_bar_after(until_ms);
    if (running < spans_.size() && until_ms - std::max(end_ms, covered_.to_ms) <= std::max(long_pause_ms, 2 * usual_ms))
      until_ms = std::min(until_ms, spans_[running].from_ms);
    add_hole({end_ms, until_ms}, usual_ms, {"silence", row_ms});
  }

 private:
  std::int64_t uncovered_ms(Span span) const { return span.length_ms() - span.within(covered_).length_ms(); }
  std::int64_t booked_time(Reading row) const {
    return std::min(std::max(row.time_ms, charting_.service.counted.from_ms), charting_.service.counted.to_ms - 1);
  }
  std::size_t first_bar_after(std::int64_t ms) const {
    return static_cast<std::size_t>(std::ranges::upper_bound(spans_, ms, {}, &Span::to_ms) - spans_.begin());
  }

  std::span<Bar> bars_;
  std::span<const Span> spans_;
  Span covered_;
  const Charting& charting_;
};

}  // namespace

void add_interval_use(std::span<Bar> bars, std::span<const Span> spans, std::span<const Reading> intervals,
                      Span covered, const Charting& charting) {
  IntervalBars filled(bars, spans, covered, charting);
  std::vector<std::int64_t> times;
  for (const Reading& row : intervals) {
    filled.add_row(row, share_of(intervals, row.time_ms, covered));
    if (times.empty() || times.back() != row.time_ms) times.push_back(row.time_ms);
  }
  if (times.size() < 2) return;
  for (const Reading& row : intervals) filled.add_overhang(row, share_of(intervals, row.time_ms, covered));
  for (std::size_t i = 0; i + 1 < times.size(); ++i) {
    const auto [before_ms, after_ms] = lengths_at_step(times, i);
    if (before_ms == times[i + 1] - times[i]) continue;
    const Span hole = are_ends(times[i], times[i + 1]) ? Span{times[i], times[i + 1] - after_ms}
                                                       : Span{times[i] + before_ms, times[i + 1]};
    filled.add_hole(hole, before_ms, {"gap", times[i + 1]});
  }
  const IntervalShare first = share_of(intervals, times.front(), covered),
                      last = share_of(intervals, times.back(), covered);
  filled.add_hole({all_time.from_ms, first.measured.from_ms}, first.length_ms, {"gap", times.front()});
  filled.add_end(last.measured.to_ms, last.length_ms, times.back());
}

}  // namespace edgelog::meter
