#pragma once
// Finds the values of the conditions of requests in cells, knowing only their hashes. One thread.
//
// A match is exact if the condition names the value's path from the top of the event, or its column, and the whole
// value is equal: a text as a text, and a number as a number. Lists do not count in a path, and neither does the case
// of a name. `site`, `device` and `key` name the record's key, and with Request::has_keys_below the last two also
// name the keys below it. Any other occurrence is loose: as a word, in another field or letter case, in a field's name,
// or in a value that is no JSON object.
//
// For a request of version 1, the field counts at any depth, also in JSON within a string, and a number equals its
// text.
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/json/reader.h"
#include "erase/request/request.h"
#include "lake/rows/rows.h"

namespace edgelog::lake {

class Matcher {
 public:
  struct Hit {
    std::size_t term;  // Conditions are numbered in the order of add().
    bool exact;
    std::uint32_t element = 0;  // Numbers the object in a list that has the value, or is 0 outside of one.
    std::uint32_t digest = 0;   // Which of the condition's it has.
    auto operator<=>(const Hit&) const = default;
  };
  using Hits = std::set<Hit>;

  void add(const Request& request, const Condition& condition);
  // Call it before the cells of a table, since a condition may name a column instead of its field.
  void use(const Columns& columns);

  Hits in_name(const Column& column);
  Hits in_cell(std::size_t index, const Column& column, const Cells& cells, std::int64_t value);
  // The whole key, as `edgelog consume` prints it. It finds nothing unless wants_keys().
  Hits in_key(std::string_view key);
  bool wants_keys() const;

 private:
  struct Term {
    std::size_t field;  // Many requests name the same one.
    bool is_version_1, has_keys_below;
  };
  struct Field {
    std::string name;  // In lower case, like the paths.
    bool is_only_of_version_1 = true;
    std::set<std::string> paths = {};
  };
  // Where a value stands. A default one matches only loosely.
  struct Spot {
    std::string path;       // ".user.badge", or empty where no match is exact.
    std::string wide_path;  // The same for version 1, as ".column.user.badge.".
    std::uint32_t element = 0;
  };
  using Terms = std::vector<std::pair<std::size_t, std::uint32_t>>;  // Each with the index of its digest.

  const Terms& terms_for(std::string_view spelling);
  bool is_named(std::size_t term, const Spot& spot) const;
  void match_number(const std::string& plain, const Spot& spot, Hits& hits);
  void match_whole(std::string_view value, const Spot& spot, Hits& hits);
  void match_upper_keys(std::string_view text, const Spot& spot, Hits& hits);
  void match_text(std::string_view text, const Spot& spot, Hits& hits);
  void match_string(std::string_view text, const Spot& spot, int depth, Hits& hits);
  void match_bytes(std::string_view bytes, const Spot& spot, Hits& hits);
  void match_json(std::string_view json, Spot spot, int depth, Hits& hits);
  void match_key(std::string_view key, Hits& hits);
  std::string unquoted(std::string_view token);

  std::vector<Term> terms_;
  std::vector<Field> fields_;
  std::set<std::size_t> lengths_;
  std::map<std::string, std::unordered_map<std::string, Terms>> by_salt_;  // And then by hash.
  std::unordered_map<std::string, Terms> hashed_;
  json::Reader json_;
};

}  // namespace edgelog::lake
