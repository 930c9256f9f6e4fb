#pragma once
// Takes a record's JSON object apart into fields. What it finds are views into memory of this reader, good
// until clear(). simdjson stands behind it; it is included in reader.cc only. One thread.
#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace edgelog::json {

enum class Kind : unsigned char { null, boolean, number, string, nested };

struct Value {
  Kind kind = Kind::null;
  std::string_view text;  // a string without quotes and escapes; everything else as it stands in the record
  std::string_view raw;   // as it stands in the record
};

struct Field {
  std::string_view name;
  Value value;
};

class Reader {
 public:
  Reader();
  ~Reader();

  // Forgets what was read, and makes room for `bytes` of `records` in one piece.
  void clear(std::size_t bytes, std::size_t records);
  // Appends to `fields`. Code::invalid with the reason where `text` is not one JSON object in UTF-8, or is
  // nested more than 500 deep. A name that occurs twice is appended twice. To open a nested object, read its `raw`.
  Status read(std::string_view text, std::vector<Field>& fields);
  // The same for one JSON array.
  Status read_array(std::string_view text, std::vector<Value>& values);

 private:
  struct Parsers;  // simdjson's, and what takes their values apart
  std::string_view keep(std::string_view text);

  std::unique_ptr<Parsers> parsers_;
  std::vector<char> block_;  // the texts, each with the padding that simdjson reads beyond it
  std::size_t used_ = 0;
  std::deque<std::vector<char>> more_;  // texts for which there was no room
  std::deque<std::string> unescaped_;   // strings that were written with escapes
};

}  // namespace edgelog::json
