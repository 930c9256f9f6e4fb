#pragma once
// How the values of a meter change from row to row.
#include <algorithm>
#include <cstdint>

namespace edgelog::ops::importing {

// Whether one device's values in a meter's field behave like a counter's.
class CounterCourse {
 public:
  // In the order of the file, which may be newest first.
  void add(std::int64_t time_ms, double value);
  // Stray values, replaced meters, small falls and a reset for each day or session do not count as that. `span_ms` is
  // that of the readings.
  bool keeps_falling(std::int64_t span_ms) const;
  // Small falls cancel a good part of the rises, as under solar panels.
  bool runs_backwards() const { return small_falls_ >= 3 && 20 * fallen_ > risen_; }
  // Values below 0 cancel a good part of the others. A few are credits on a bill.
  bool nets_out() const { return negatives_ >= 3 && 20 * sum_below_zero_ > sum_above_zero_; }
  bool keeps_rising() const { return readings_ >= 12 && rises_ >= 6 && falls_ == 0 && !runs_backwards(); }
  // Whether the times only rise or only fall, so that none repeats.
  bool is_ordered() const { return std::max(later_rows_, earlier_rows_) + 1 >= readings_; }
  std::int64_t falls() const { return falls_ + small_falls_; }
  std::int64_t negatives() const { return negatives_; }
  std::int64_t readings() const { return readings_; }

 private:
  static constexpr std::int64_t rises_before_reset = 3;

  void note_day(std::int64_t time_ms, double value);

  std::int64_t last_ms_ = 0;
  double last_ = 0;
  double day_min_ = 0, day_max_ = 0;  // of the last reading's day so far, and of the reading before that day
  double risen_ = 0, fallen_ = 0;     // the second by small falls only
  std::int64_t readings_ = 0, rises_ = 0, falls_ = 0, small_falls_ = 0, falls_to_zero_ = 0;
  std::int64_t later_rows_ = 0, earlier_rows_ = 0;  // than the row before them
  std::int64_t resets_ = 0;                         // falls to zero after several rises
  std::int64_t rises_since_fall_ = 0;               // in the order of the file
  std::int64_t negatives_ = 0;
  double sum_above_zero_ = 0, sum_below_zero_ = 0;  // Both are positive.
  bool fell_to_zero_ = false;
};

}  // namespace edgelog::ops::importing
