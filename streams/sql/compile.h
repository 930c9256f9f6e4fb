#pragma once
// Prepares a query's SELECT, and refuses with line and hint what cannot work.
#include <string>
#include <vector>

#include "common/sqlite/database.h"
#include "streams/query/query.h"
#include "streams/sql/draft.h"
#include "streams/sql/locality.h"

namespace edgelog::streams {

// A question finds its fields by itself, so it gets these codes where a file gets Code::invalid.
inline constexpr Code unknown_column = Code::not_found;      // without advice on the fields
inline constexpr Code malformed_select = Code::unsupported;  // whatever fields the topics have

struct ResultField {
  std::string name;
  bool json = false, boolean = false;
  bool milliseconds = false;  // since 1970
  bool instant = false;       // a text like that of event_time
  bool carried = false;       // see Column::is_carried
  FieldOrigins fields = {};
};

struct Compiled {
  sqlite::Statement statement;                        // as it was rewritten
  std::vector<sqlite::Statement> joined_expressions;  // see SourceTable
  std::vector<ResultField> results;
  ColumnNames reads, compared_as_numbers;
  std::string doubt;           // a mistake with which a query file keeps running
  std::string whole_division;  // see Select::check_as_new()
  Locality locality = Locality::fleet;
  bool uses_previous = false;
  bool reads_clock = false;    // 'now' is the machine's time, not the record's
  bool takes_batches = false;  // one run over many records gives the results of a run for each, in the same order
};

// If SQLite refuses the SELECT, `complaint` gets its own words.
Result<Compiled> compile(sqlite::Database& database, const Query& query, std::string& complaint);
// `action` continues "the SELECT".
Error needs_window(const Query& query, std::string_view action);

}  // namespace edgelog::streams
