#pragma once
// Makes a record of a row again, as far as the row remembers it. docs/use/history.md, "Limits", lists
// what differs. One thread.
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "common/json/reader.h"
#include "lake/rows/event.h"
#include "lake/rows/sender.h"

namespace edgelog::lake {

// Joins the cells `site` and `device`. It is empty if the record had no key, or one that is not UTF-8.
std::string key_of(const Rows& rows, std::size_t row);

class RecordMaker {
 public:
  // The columns must outlive it. With `has_results`, it takes back what RowMaker did to the results of queries.
  explicit RecordMaker(const Columns& columns, bool has_results = false);

  // The columns of which a record is made.
  const std::vector<std::size_t>& needed() const { return needed_; }
  // The views are valid until the next call, and while the rows are.
  Event make(const Rows& rows, std::size_t row);

 private:
  void find_result_fields(const Columns& columns);
  std::vector<json::Field> members_in(const Rows& rows, std::size_t column, std::size_t row);
  std::optional<std::string_view> header_value(const json::Value& value);
  bool has_header(std::string_view name) const;
  void make_headers(const Rows& rows, std::size_t row);
  void take_misfits(const Rows& rows, std::size_t row, Event& event);
  void add_fields(const Rows& rows, std::size_t row, std::span<const std::size_t> fields);
  void make_result(const Rows& rows, std::size_t row, Event& event);
  bool is_result() const;
  void begin_member(std::string_view name);

  const Columns& columns_;
  const std::size_t producer_;
  const bool has_results_;
  std::size_t device_time_ = no_column, header_column_ = no_column;
  std::vector<std::size_t> fields_, needed_;
  // Only of results. Their readers look for the window at the start of the value, and for a retraction at its end.
  struct ResultFields {
    std::size_t key = no_column, query = no_column;
    std::vector<std::size_t> first = {}, others = {};
  };
  ResultFields results_;
  json::Reader json_;
  std::string value_;
  std::vector<EventHeader> headers_;
  std::deque<std::string> kept_;  // The texts that the record's other views point to.
};

}  // namespace edgelog::lake
