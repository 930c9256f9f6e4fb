#pragma once
// Reads records as the rows and deletes that have the same effect as writing them one by one. One thread.
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/core/sheet.h"
#include "connect/port/log.h"
#include "connect/sink/envelope.h"

namespace edgelog::connect {

class Batch {
 public:
  Batch(const LogReader& reader, bool latest, bool unwrap) : reader_(reader), latest_(latest), unwrap_(unwrap) {}

  // The results are valid until the next call.
  void read(std::span<const Record* const> records, const std::vector<Column>& table, const TableRules& rules);

  std::span<const Row> rows() const { return {rows_.data(), count_}; }
  // The record of one row that is no tombstone, or null.
  const Record* sample() const { return sample_; }
  // To be deleted before the rows are written.
  const std::vector<std::string_view>& deleted() const { return deleted_; }
  // Records that are no rows, and why.
  const std::vector<std::pair<const Record*, std::string>>& bad() const { return bad_; }

 private:
  using Text = std::optional<std::string_view>;
  Text opened(Text text) { return unwrap_ ? envelope_.open(text) : text; }
  Row* add_row(const Record& record, Text key, Text value);
  void set_event_columns(const Record& record, std::string_view device_time, Row& row) const;
  bool is_kept_from_latest(const Record& record) const;
  void read_latest(std::span<const Record* const> records, const std::vector<std::string>& kept, bool ignores_case);

  const LogReader& reader_;
  bool latest_, unwrap_;
  const TableRules* rules_ = nullptr;  // during read()
  json::Reader json_;
  Envelope envelope_;
  std::vector<Row> rows_;            // may have more than count_, kept for their memory
  bool names_queries_ = false;       // the table has query_column
  std::deque<std::string> queries_;  // its cells, and those of import_column
  bool marks_guesses_ = false;       // in uncertain_column
  std::size_t count_ = 0;
  const Record* sample_ = nullptr;
  std::vector<std::string_view> deleted_;
  std::vector<std::pair<const Record*, std::string>> bad_;
};

}  // namespace edgelog::connect
