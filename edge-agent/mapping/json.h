#pragma once
// A JSON object as the mapping sees it: a flat list of fields in their order, each with its bytes exactly
// as they were written, so that a number stays "21.0" and is never a double. The views point into the
// parser's buffers and hold until its next parse. Fields of nested objects appear after their object
// under dotted names ("update.state").
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/json/writer.h"
#include "common/text/base64.h"
#include "common/text/numbers.h"
#include "common/text/utf8.h"

namespace edgelog::agent {

enum class JsonKind : unsigned char { null, boolean, number, string, array, object };

struct JsonField {
  std::string_view name;      // unescaped; dotted for nested fields
  std::string_view raw_name;  // with its quotes, as written
  std::string_view raw;       // the value as written, without surrounding space
  std::string_view text;      // of a string: unescaped; of everything else: raw
  JsonKind kind = JsonKind::null;
  int depth = 1;  // above 1: not of the object itself, but of one inside
};

struct JsonObject {
  std::vector<JsonField> fields;
  bool bare = false;  // the payload was no object but a value, which is the field `value` here
  // For the parser: the elements at these positions of every list become fields too, "gateways.0.rssi".
  std::vector<std::size_t> positions = {};
  const JsonObject* outer = nullptr;  // for an element of a list: the fields around the list

  // The first field of that name, here or else in `outer`. "a[0].b" also finds "a.0.b".
  const JsonField* find(std::string_view name) const;
};

// What a payload has where a value should be, and is none: nan, Infinity, or nothing at all, as printf and sketches
// write what a sensor could not measure. True if there was any; `out` is then the payload with null in their places.
bool replace_missing_values(std::string_view json, std::string& out);

inline constexpr auto& append_json_string = json::append_string;
using text::base64;
using text::is_json_number;
using text::is_utf8;

}  // namespace edgelog::agent
