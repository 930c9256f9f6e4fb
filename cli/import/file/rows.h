#pragma once
// A file of any supported format as rows of named cells. One thread.
#include <memory>
#include <span>
#include <string_view>

#include "cli/import/file/options.h"
#include "common/csv/lines.h"

namespace edgelog::ops::importing {

struct Cell {
  // A table does not tell. `number` and `json` are valid JSON as they stand.
  enum class Type : unsigned char { untold, text, number, json };
  std::string_view name, text;
  Type type = Type::untold;
};

// InfluxDB's formats get this column, with the measurement and the values of the tags.
inline constexpr std::string_view series_column = "_series";

class Rows {
 public:
  virtual ~Rows() = default;

  // False at the end. Code::invalid: this row cannot be read, but the next one may be. Other errors end the file.
  virtual Result<bool> next() = 0;
  virtual std::string place() const = 0;  // "FILE:LINE"
  // Whether the row has omitted its last cells.
  virtual bool was_short() const { return false; }
  // Valid until next().
  std::span<const Cell> cells() const { return cells_; }

  struct Shape {
    std::string format;  // in words
    bool has_header = false;
    bool has_commas = false;  // They separate the cells, so a point in a number is its decimal sign.
  };
  const Shape& shape() const { return shape_; }

 protected:
  std::vector<Cell> cells_;
  Shape shape_;
};

// For the formats that are read line by line.
class LineRows : public Rows {
 public:
  LineRows(std::string path, csv::LineReader reader) : path_(std::move(path)), reader_(std::move(reader)) {}
  std::string place() const override;

 protected:
  Result<bool> next_line(std::string_view& line);
  Error refuse(std::string_view why) const;

 private:
  std::string path_;
  csv::LineReader reader_;
  text::Line line_;
};

// `encoding` may be null, and outlives the rows.
Result<std::unique_ptr<Rows>> open_rows(const FileOptions& options, text::Encoding* encoding);

Result<std::unique_ptr<Rows>> open_table(const FileOptions& options, text::Encoding* encoding);
// Turns a table with one column for each time into one row for each time. In `header`, all but the times are empty.
// With fewer than two times, it returns the table unchanged.
std::unique_ptr<Rows> unpivot_time_columns(std::unique_ptr<Rows> table, std::vector<std::string> header);
std::unique_ptr<Rows> annotated_rows(const std::string& path, csv::LineReader reader);
std::unique_ptr<Rows> line_protocol_rows(const std::string& path, csv::LineReader reader);

}  // namespace edgelog::ops::importing
