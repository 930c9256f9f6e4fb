#pragma once
// Removes the rows that requests to erase name. A request names a row that has the value as the whole of its field: in
// the field's column, a sibling or `misfits`, and at any depth of nested JSON, also within a string. A record without
// fields, such as a tombstone, is named if the value is a word of its key or of `raw`. The value as a word elsewhere,
// in other letter case or in a field's name is counted, and erased by a request for `anywhere`. One thread.
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/json/reader.h"
#include "connect/lake/requests/request.h"
#include "connect/lake/rows/rows.h"

namespace edgelog::lake {

class Eraser {
 public:
  enum class Reach : bool { all_rows, below_ends };
  Eraser(std::vector<Request> requests, Reach reach);

  // Returns how many rows it removed. `rows` have the fixed columns.
  std::size_t erase(const Columns& columns, Rows& rows);
  // Whether the column's name has the value of a request.
  bool names(const Column& column) { return !match_name(column).empty(); }
  // What erase() has found so far, by the request's id.
  const std::map<std::string, Reply>& found() const { return found_; }

 private:
  struct Hit {
    std::size_t request;
    bool in_field;
    auto operator<=>(const Hit&) const = default;
  };
  using Hits = std::set<Hit>;
  using Holders = std::vector<std::size_t>;

  const Holders& requests_for(std::string_view value);
  void match_whole(std::string_view value, const std::string& path, Hits& hits);
  void match_text(std::string_view text, const std::string& path, Hits& hits);
  void match_string(std::string_view text, const std::string& path, int depth, Hits& hits);
  void match_bytes(std::string_view bytes, const std::string& path, Hits& hits);
  void match_json(std::string_view json, std::string path, int depth, Hits& hits);
  void match_key(std::string_view key, Hits& hits);
  std::string unquoted(std::string_view token);
  Hits match_name(const Column& column);
  Hits match_cell(const Column& column, const Cells& cells, std::int64_t value);
  bool reaches(const Request& request, const Rows& rows, std::size_t row) const;

  std::vector<Request> requests_;
  Reach reach_;
  std::vector<std::string> paths_;  // Of each request's field, as ".user.badge." in lower case.
  std::set<std::size_t> lengths_;
  std::map<std::string, std::map<std::string, Holders>> by_salt_;  // And then by hash.
  std::unordered_map<std::string, Holders> hashed_;
  json::Reader json_;
  std::map<std::string, Reply> found_;
};

}  // namespace edgelog::lake
