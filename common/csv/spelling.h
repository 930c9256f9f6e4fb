#pragma once
// Rewrites the times of other countries and products as read_written_time() reads them.
#include <span>
#include <string>
#include <string_view>

namespace edgelog::csv {

// For what one cell shows: a weekday, the name of a zone, 13.3.2024 8.30, or a period, which counts from its start.
std::string respelled_time(std::string_view cell);

// What only a whole column or its name shows.
enum class TimeForm : unsigned char {
  plain,
  period,         // 2024-03-13 08:00-09:00, whose end looks like a UTC offset
  serial_day,     // 45364.35, a spreadsheet's days since 1899
  date_and_hour,  // 2024031308
  midnight,       // 2024-03-13 00:00, beside a column with the time of day
  clock_digits,   // 83000
  short_clock,    // 830
  dotted_clock,   // 8.30
  hour,           // 8
  minute,
  month_or_day,
};

// Whether a column of that form could have this cell.
bool has_form(std::string_view cell, TimeForm form);
// The cells of a row's time as one text; each has its form. It is empty if one of them is.
std::string joined_time(std::span<const std::string_view> cells, std::span<const TimeForm> forms);

}  // namespace edgelog::csv
