#pragma once
// A query as its file describes it. docs/streams.md explains the keys.
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/config/table.h"
#include "streams/core/windows.h"

namespace edgelog::streams {

inline constexpr const char* dead_letter_topic = "edgelog.dead-letters";

enum class Type : unsigned char { number, integer, boolean, text, json };
std::string_view name_of(Type type);

struct Field {
  std::string name;
  Type type = Type::text;
  bool optional = false;
};

struct Source {
  std::string name;  // of its table in the SELECT
  std::string topic;
  std::vector<Field> fields;
};

struct TableSpec {
  std::string name;
  std::string file, topic;        // one of the two
  std::string table;              // its name in an SQLite file
  std::string encoding, decimal;  // of a CSV file
  std::vector<Field> fields;      // of a topic; for a CSV file, types that are not to be inferred
  std::string place;              // "FILE:LINE: tables.NAME"
};

struct Query {
  std::string name, path;
  std::string text;  // the whole file, normalised: tells whether it has changed
  std::string sql;
  std::size_t sql_line = 1;
  std::vector<Source> sources;
  std::vector<TableSpec> tables;
  std::string to;

  Windows windows;
  Millis wait = 0, late = 0, keep = 0;
  bool device_time = false, empty = false, split = false;
  bool start_latest = false;
  Millis start = no_time;

  Duration timeout{};
  std::size_t memory = 0, scratch = 0;  // bytes

  // How much of one set of rows stays in memory; the rest goes to scratch files.
  std::size_t resident_bytes_max() const { return memory / 128; }
  // "FILE:LINE: sql: what", for the byte `at` of the SELECT.
  Error sql_error(Code code, std::string_view what, std::size_t at = 0) const;
  Error out_of_memory(std::string_view who, std::string_view remedy) const;
};

// The query's name is that of its file. Errors name file and line.
Result<Query> read_query(const std::string& path);
Result<Query> read_query(const config::Document& document, const std::string& path);

// Reads "2026-03-01" or "2026-03-01T08:00:00+01:00". Without an offset the time is UTC.
Result<Millis> parse_time(std::string_view text);

}  // namespace edgelog::streams
