#pragma once
// One delimited file, row by row: finds its table (layout.h), joins quoted cells with line breaks, and refuses
// rows that do not fit. Blank rows and repeated headers are skipped.
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/csv/cells.h"
#include "common/csv/layout.h"
#include "common/csv/lines.h"

namespace edgelog::csv {

// Where a file's bytes are: on disk, or in memory (a member of an archive).
struct Source {
  std::string name;  // a path if there is no `data`
  std::shared_ptr<const std::string> data;
};

class TableFile {
 public:
  // `form` and `encoding` (may be null) outlive this object.
  static Result<TableFile> open(Source source, const Form& form, text::Encoding* encoding);
  // For a caller that finds the table by other signs. It gets the arguments of find_layout().
  using Finder = std::function<Layout(std::span<const std::string> lines, bool spreadsheet)>;
  static Result<TableFile> open_with(Source source, const Finder& finder, text::Encoding* encoding);

  // False at the end. Code::invalid: this row cannot be read, the next one may be; anything else ends the file.
  Result<bool> next();
  const std::vector<std::string_view>& cells() const { return row_->cells.at; }  // valid until next()
  const std::vector<std::string>& columns() const { return columns_; }
  std::size_t first_line() const { return first_line_; }  // of the table
  std::string place() const;                              // "FILE:LINE" of the row
  bool was_short() const { return was_short_; }           // The row has omitted its last cells.
  const Source& source() const { return source_; }

 private:
  struct Sampled {
    std::string text, fault;
    std::size_t number = 0, column = 0;
  };
  struct Row {  // does not move: cells are views into it
    Cells cells;
    std::string whole;
    text::Line line;
    Sampled sampled;
  };
  TableFile(Source source, LineReader reader);
  Status find_table(const Finder& finder);
  Result<bool> next_line(std::string_view& line);
  Result<bool> next_row(std::string_view& row);
  Status fill_short_row();
  Status check_row(std::string_view row) const;
  Error refuse(std::size_t line, const std::string& why) const;

  Source source_;
  LineReader reader_;
  std::deque<Sampled> sample_;  // lines that were read ahead
  Dialect dialect_;
  std::vector<std::string> columns_;
  std::size_t first_line_ = 1, line_ = 0, row_line_ = 0;
  bool short_rows_ = false, was_short_ = false;
  std::unique_ptr<Row> row_ = std::make_unique<Row>();
};

}  // namespace edgelog::csv
