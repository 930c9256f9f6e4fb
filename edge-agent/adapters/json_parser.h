#pragma once
// Parses what inputs deliver, by simdjson (in json_parser.cc only), into agent::JsonObject. Everything is
// checked, also what the mapping later skips: a value that is passed through is valid JSON. One thread.
#include <cstddef>
#include <memory>
#include <string_view>

#include "common/base/bytes.h"
#include "edge-agent/mapping/json.h"

namespace edgelog::agent {

class JsonParser {
 public:
  // `bytes_max`: the largest document; it bounds the buffers.
  explicit JsonParser(std::size_t bytes_max);
  ~JsonParser();

  // An empty view, or why the document is refused (static text): empty, not UTF-8, not JSON, more than 4096 fields,
  // more than 32 levels. A byte-order mark and NULs at the end are no part of it; what is missing or no number (nan) is
  // null; a bare value (21.5, ON) is the field `value` of an object that is marked so.
  std::string_view parse(Bytes document, JsonObject& out);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace edgelog::agent
