#pragma once
// Dates and times in a CSV table, as spreadsheets write them. They become texts such as 2026-03-01 08:30:00, which sort
// in the order of time and which SQLite's functions take.
#include <cstddef>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/csv/written_time.h"

namespace edgelog::streams {

// What the SELECT does with a column.
struct DateUse {
  bool compares = false;     // as a date, so a doubtful cell is an error
  bool splits = false;       // as a text, as substr() does
  bool imitates = false;     // It equates the column with a date that it has formatted in the file's way.
  bool shows = false;        // Some use of it does not tell whether it is a date or a text.
  bool needs_dates = false;  // A date function takes it, or it is compared with a date. Then 45352 is one too.
  bool strict = false, is_question = false;
};

// Sees all cells of a column once to learn whether day or month comes first, then converts them.
class DateColumn {
 public:
  explicit DateColumn(DateUse use) : use_(use) {}

  void survey(std::string_view cell);
  // `order` is the table's setting `dates`.
  // Returns what the query's author should know, which is mostly nothing.
  Result<std::string> decide(std::string_view order, std::string_view column);
  bool converts() const { return converts_; }
  bool has_dates() const { return dates_ > others_; }
  bool has_needed_dates() const { return use_.needs_dates && has_dates(); }
  Status convert(std::string_view cell, std::string_view column, std::string& row) const;

 private:
  std::optional<csv::WrittenTime> read(std::string_view cell) const;

  DateUse use_;
  std::size_t dates_ = 0, others_ = 0;
  bool day_first_ = false, month_first_ = false;  // some cell can only be read so
  bool has_doubtful_ = false, has_short_years_ = false, has_dots_ = false, has_other_form_ = false;
  bool converts_ = false;
};

}  // namespace edgelog::streams
