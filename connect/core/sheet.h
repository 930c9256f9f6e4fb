#pragma once
// Lays out records as rows and columns of a table: which columns are written, what stands in each cell, which columns
// the table lacks, and which records it cannot take.
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/core/row.h"

namespace edgelog::connect {

inline constexpr const char* device_time_column = "edgelog_time";
inline constexpr const char* device_clock_column = "edgelog_clock";

// A record that needs more new columns gets none. Otherwise one device could use up all that a table can have.
inline constexpr std::size_t record_columns_max = 250;

// The columns that hold no field of the record, and limits of the database.
struct TableRules {
  std::string key = "key";          // the record's key
  std::string at = "at";            // the record's timestamp
  std::string misfits = "misfits";  // fields that did not fit, as one JSON object
  std::size_t columns_max = 1'000;
  std::size_t name_bytes_max = 63;
  bool ignores_case = false;                     // of names: SQLite, MySQL
  bool refuses_nul = false;                      // in text: PostgreSQL
  bool special_values = false;                   // has NaN and infinite times: PostgreSQL
  bool add_columns = true;                       // for new fields; otherwise they are misfits
  bool add_device_time = false;                  // its columns, once a record has one
  bool names_imports = false;                    // in the column edgelog_import
  bool keeps_kinds = false;                      // a value whose cell hides its kind is a misfit too, for erasures
  std::vector<std::string> reserved = {};        // names that the database does not take for a column
  std::vector<std::string> event_columns = {};   // those of event_columns.h that the sink fills in this table
  std::vector<std::string> shared_columns = {};  // those of them that a record's own field of that name fills instead
  // "2026-12-18T03:00:05" in the zone of the owner's columns that have none. Empty if no setting names that zone.
  std::function<std::string(std::int64_t ms)> local_time = {};
};

struct Cell {
  const char* data = nullptr;  // nullptr: NULL
  std::size_t size = 0;
  Json kind = Json::string;  // of the value in the record
  std::string_view text() const { return {data, size}; }
  // The record lacks the field, and the column has a default.
  static Cell omission() { return {nullptr, 1}; }
  bool omitted() const { return data == nullptr && size == 1; }
};

struct Refused {
  std::size_t row;
  std::string reason;
  bool misfit = false;   // another table could take it
  bool by_type = false;  // of one of rules.event_columns, which may refuse every record
};

struct Sheet {
  std::vector<Column> missing;       // the table has to get these first; then nothing else is filled in
  std::vector<std::size_t> columns;  // positions in the table, of the columns that are written
  std::vector<std::size_t> rows;     // positions in the input, of the records that are written
  std::vector<Cell> cells;           // columns.size() for each of them
  std::vector<Refused> refused;      // records that cannot be written
  std::vector<std::uint32_t> newer;  // Row::newer of each row
  bool uneven = false;               // cells are omitted or keys repeat, so one plain statement cannot write it
  std::uint64_t misfits = 0;
  std::string crowded;            // why new fields got no columns, if a limit is the cause
  std::deque<std::string> texts;  // what cells refer to and did not stand in a record

  const Cell* row(std::size_t i) const { return cells.data() + i * columns.size(); }
};

// `whole`: each row replaces all that the table knows of its key, so columns without a value become NULL; those with a
// default belong to the table's owner and stay. Cells refer to `rows` and to the sheet.
Sheet lay_out(std::span<const Row> rows, const std::vector<Column>& table, const TableRules& rules, bool whole);

// Sheets that are not uneven, in an order that keeps the order of each key. They refer to `sheet`.
std::vector<Sheet> split(const Sheet& sheet);

// The name as the database compares it.
std::string folded(std::string_view name, bool ignores_case);

inline constexpr std::int64_t time_ms_min = -62'135'596'800'000, time_ms_max = 253'402'300'799'999;
// Decimal milliseconds since 1970, within the years 1 to 9999.
std::optional<std::int64_t> time_in(std::string_view text);

// "2022-10-09T20:13:08.123Z"
std::string write_time(std::int64_t milliseconds, bool zone);

}  // namespace edgelog::connect
