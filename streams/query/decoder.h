#pragma once
// Turns a record's JSON value into cells, one for each declared field. One thread.
#include <string>
#include <string_view>
#include <vector>

#include "common/json/reader.h"
#include "streams/query/query.h"

namespace edgelog::streams {

class Decoder {
 public:
  // Appends to `row`. The error is the reason for a dead letter.
  Status decode(std::string_view value, const std::vector<Field>& fields, std::string& row);
  // Whether the value that decode() has just read names this field, if only as null.
  bool has_member(std::string_view name) const;
  // All members of a JSON object, valid until the next call.
  Result<const std::vector<json::Field>*> members(std::string_view value);

 private:
  json::Reader reader_;
  std::vector<json::Field> members_;
};

// Appends the cell for a value other than null. False if a field of this type cannot have it.
bool add_value(std::string& row, Type type, const json::Value& value);
// Appends a JSON number as an integer if it is written as one, else as a real. False if it is out of range.
bool add_number(std::string& row, std::string_view text);

}  // namespace edgelog::streams
