#pragma once
// Prints the rows of an answer to standard output. One thread.
#include <set>
#include <string>
#include <vector>

#include "common/csv/writer.h"
#include "streams/ask/question.h"
#include "streams/query/decoder.h"
#include "streams/query/output.h"

namespace edgelog::streams {

class Printer {
 public:
  // `columns` names the members to print, and perhaps the key. A table shows the milliseconds of `times` as times in
  // `zone`, or else in UTC.
  Printer(AnswerFormat format, std::vector<std::string> columns, std::set<std::string> times, std::optional<Zone> zone);

  Status print(const Output& result);
  // Prints what has waited, which is at least the header.
  Status finish();
  std::uint64_t rows() const { return rows_; }

 private:
  Status read_cells(const Output& result);
  void add_json_row();
  void add_csv_row();
  std::string table_cell(const std::string& column, const json::Value& value) const;
  void add_waiting_rows();
  Status write_out();

  const AnswerFormat format_;
  const std::vector<std::string> columns_;
  const std::set<std::string> times_;
  const std::optional<Zone> zone_;
  Decoder decoder_;
  csv::Writer csv_;
  std::string quoted_key_, out_;
  std::vector<json::Value> cells_;                 // of the current row
  std::vector<std::vector<std::string>> waiting_;  // rows of a table, until the widths of its columns are known
  std::vector<std::size_t> widths_;
  std::uint64_t rows_ = 0;
};

}  // namespace edgelog::streams
