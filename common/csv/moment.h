#pragma once
// Dates and times as people and spreadsheets write them, in the form that the profile expects. 03/04/2026 has two
// readings: the other cells of its column decide, or the profile; nothing is guessed.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/time.h"
#include "common/csv/number.h"

namespace edgelog::csv {

enum class TimeFormat : unsigned char {
  none,
  iso8601,       // 2022-10-09T20:13:08Z
  unix_seconds,  // 1489020690
  us_date_time,  // 07/24/05 00:30:00
};

enum class DayOrder : unsigned char { unknown, day_first, month_first };

// What a cell says: a date, a time of day or both.
struct Moment {
  std::optional<std::int64_t> day;  // since 1970-01-01
  std::optional<std::int64_t> second;
  std::string fraction;                        // of the second: digits
  std::optional<std::int64_t> offset_minutes;  // from UTC
  DayOrder proof = DayOrder::unknown;          // what the cell alone proves of its column

  // Adds what another cell of the row says.
  void join(const Moment& other);
  // Without an offset, the time is taken for UTC.
  std::optional<WallMillis> wall() const;
};

// One column of one file. Cells are trimmed.
class TimeColumn {
 public:
  TimeColumn(TimeFormat format, DayOrder order)
      : format_(format), order_(format == TimeFormat::us_date_time ? DayOrder::month_first : order) {}

  Reading read(std::string_view cell, Moment& moment);
  void decide(DayOrder order) { order_ = order; }
  DayOrder order() const { return order_; }

 private:
  TimeFormat format_;
  DayOrder order_;
};

// As the format has it: a moment with an offset in UTC.
std::string write_moment(const Moment& moment, TimeFormat format);
// What the cell alone proves of its column's order of day and month.
DayOrder day_order(std::string_view cell);

}  // namespace edgelog::csv
