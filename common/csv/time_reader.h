#pragma once
// The reader of times that imports, lookup tables and tests share. It guesses neither a zone, nor whether the day or
// the month comes first.
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/csv/moment.h"

namespace edgelog::csv {

// A number counts seconds, or thousandths, millionths or billionths of them, since 1970.
enum class TimeKind : unsigned char { none, clock, number, date, date_and_clock };
TimeKind time_kind_of(std::string_view cell);

struct RowTime {
  std::int64_t ms = 0;
  bool is_local = false;
  std::int64_t offset_minutes = 0;  // from UTC, as the row states it
};

// What the user says about the order of day and month.
enum class Dates : unsigned char { unknown, day_first, month_first, year_first };

// Learns the order of day and month from the cells that it reads.
class TimeReader {
 public:
  explicit TimeReader(Dates told);

  // `cells` are one time, or a date and a time of day.
  Reading read(std::span<const std::string_view> cells, RowTime& time);
  DayOrder order() const { return column_.order(); }

 private:
  Reading read_written(std::string_view cell, Moment& moment);

  Dates told_;
  TimeColumn column_{TimeFormat::iso8601, DayOrder::unknown};
};

// For a cell that is known to be meant as a time: its text in a form that read_written_time() takes, also if it is a
// spreadsheet's serial date or counts from 1970. A cell that is no time stays as it is.
std::string plain_time(std::string_view cell);

// Milliseconds since 1970. Nothing if the cell alone does not tell the instant, as without a UTC offset.
std::optional<std::int64_t> instant_in(std::string_view cell);

}  // namespace edgelog::csv
