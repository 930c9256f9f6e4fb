#pragma once
// The time of a row. It guesses neither a zone, nor whether the day or the month comes first.
#include <span>

#include "common/base/result.h"
#include "common/csv/moment.h"
#include "ops/adapters/local_times.h"

namespace edgelog::ops::importing {

// A number counts seconds, or thousandths, millionths or billionths of them, since 1970.
enum class TimeKind : unsigned char { none, clock, number, date, date_and_clock };
TimeKind time_kind_of(std::string_view cell);

struct RowTime {
  std::int64_t ms = 0;
  bool is_local = false;
  std::int64_t offset_minutes = 0;  // from UTC, as the row states it
};

// What --dates says.
enum class Dates : unsigned char { unknown, day_first, month_first, year_first };

// Learns the order of day and month from the cells that it reads.
class TimeReader {
 public:
  explicit TimeReader(Dates told);

  // `cells` are one time, or a date and a time of day.
  csv::Reading read(std::span<const std::string_view> cells, RowTime& time);
  csv::DayOrder order() const { return column_.order(); }

 private:
  csv::Reading read_written(std::string_view cell, csv::Moment& moment);

  Dates told_;
  csv::TimeColumn column_{csv::TimeFormat::iso8601, csv::DayOrder::unknown};
};

// When summer time ends, an hour occurs twice. The order of one device's rows tells which of the two is meant.
class RepeatedHour {
 public:
  // Call it for each of the device's rows.
  std::int64_t choose(std::int64_t local_ms, LocalMoments moments);

 private:
  std::int64_t last_ms_ = 0, step_ms_ = 0;   // local; the step led to `last_ms_`
  std::int64_t rows_ = 0, rows_before_ = 0;  // at that time, and at the one before it
  bool is_inside_ = false, descends_ = false, has_turned_ = false;
};

}  // namespace edgelog::ops::importing
