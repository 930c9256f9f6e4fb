#pragma once
// A record's JSON object as rows of a table see it: names and values as text, views into memory that the batch owns.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/reader.h"

namespace edgelog::connect {

using Json = json::Kind;
using json::Field;
using json::Value;

struct Row {
  std::optional<std::string_view> key;
  std::int64_t at_ms = 0;     // the record's timestamp
  bool deleted = false;       // a tombstone: the record has no value
  std::vector<Field> fields;  // in the record's order; a name that occurs twice counts with its last value
};

// The types that are told apart when a value is written to a column. `other`: the database judges the text.
enum class Type : unsigned char {
  boolean,
  int16,
  int32,
  int64,
  float32,
  float64,
  numeric,
  text,
  json,
  timestamptz,
  timestamp,
  date,
  uuid,
  other
};

struct Column {
  std::string name;
  Type type = Type::other;
  std::string declared = {};        // the type in the database's words, for casts and messages
  std::int64_t characters_max = 0;  // of varchar(n); 0: no limit
  bool has_default = false;         // written only when a record has a value for it
  bool generated = false;           // never written
  bool operator==(const Column&) const = default;
};

}  // namespace edgelog::connect
