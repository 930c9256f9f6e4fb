#pragma once
// A meter's use by hour, day or month, from its counter and from the use of intervals. Pure.
#include "common/meter/intervals.h"
#include "common/meter/replacement.h"

namespace edgelog::meter {

// Why a bar may not be what was used in its time.
struct Remark {
  std::string_view kind;  // the name of a Doubt, "pause", "silence", "gap", "long_interval" or "replaced"
  std::int64_t at_ms = 0;
  double size = 0;  // how much the counter has changed there
};

struct Bar {
  static constexpr std::size_t remarks_max = 5;

  std::optional<double> used;   // nothing without a reading
  std::vector<Remark> remarks;  // the largest ones
  Reading largest_step;

  void add_remark(Remark remark);
  // Adds what the same meter has counted in another part of this bar's time.
  void add(const Bar& other);
};

inline constexpr Span all_time{INT64_MIN / 4, INT64_MAX / 4};

// When a meter is a part of a total.
struct Service {
  Span counted = all_time;   // A step or an interval across its ends counts for its share of the time.
  Span expected = all_time;  // Only here are readings missed. A meter may begin at any hour of its first day.
};

// What the bars of one meter need beside its readings.
struct Charting {
  std::string_view field;
  std::span<const Replacement> replacements = {};
  Service service = {};
  std::int64_t now_ms = 0;
};

// Collects the readings for one period in any order. Of those outside it, it keeps only the nearest.
class Readings {
 public:
  explicit Readings(Span period) : period_(period) {}

  void add_counter(Reading reading);
  void add_interval(Reading reading);
  // Whether readings further from the period could change its bars.
  bool wants_earlier() const;
  bool wants_later() const;
  // Whether intervals among those readings could.
  bool wants_intervals() const;

  // `spans` ascend within the period. A step belongs to the bar of booked_at() its second reading, and an interval to
  // the bar of its row's time.
  std::vector<Bar> bars(std::span<const Span> spans, const Charting& charting) &&;
  // The counter's readings by ascending time.
  std::vector<Reading> take_counter();

 private:
  bool may_cover_earlier_part() const;
  void trim_outside();

  Span period_;
  std::vector<Reading> earlier_, own_, later_, intervals_;
  // They tell how long the first and the last interval are. The nearest comes first.
  std::vector<Reading> intervals_before_, intervals_after_;
  std::int64_t first_reading_ms_ = INT64_MAX, last_reading_ms_ = INT64_MIN;
};

}  // namespace edgelog::meter
