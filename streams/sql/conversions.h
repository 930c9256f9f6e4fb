#pragma once
// Conversions between texts and numbers, and the SQL functions through which a rewritten SELECT uses them.
#include <cstdint>
#include <string>
#include <string_view>

#include "common/sqlite/database.h"
#include "streams/query/cells.h"
#include "streams/query/query.h"

struct sqlite3_value;

namespace edgelog::streams {

// The number that all of `text` spells, apart from spaces and the quotes of a JSON string; true and false are 1 and 0.
// Otherwise a null.
Cell spelled_number(std::string_view text);
// A value as the key of a record. The number 4711.0 gives 4711.
std::string_view key_text(sqlite3_value* value, std::string& buffer);
// With all digits. 21.0 keeps its fraction, so that a consumer which infers types does not take it for an integer.
void append_real(std::string& to, double real);

inline constexpr unsigned json_subtype = 'J';  // marks the results of json_object() and its like
// Sorting drops the subtype, so keep_json() turns a text that has it into a blob that begins with this.
inline constexpr std::string_view kept_json_mark = "\xffJSON";

// Warns in the log when texts that are no numbers count as NULL.
class NonNumbers {
 public:
  explicit NonNumbers(const Query& query) : query_(query) {}
  void note();
  // From now on it only counts, for a caller that reports count() in its own words.
  void keep_quiet() { next_warning_ = SIZE_MAX; }
  std::size_t count() const { return count_; }

 private:
  const Query& query_;
  std::size_t count_ = 0, next_warning_ = 1;
};

// `non_numbers` outlives the database.
void add_conversions(sqlite::Database& database, NonNumbers& non_numbers);

}  // namespace edgelog::streams
