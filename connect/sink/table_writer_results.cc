// The part of TableWriter that keeps a query's corrections from becoming further rows.
#include <fmt/format.h>

#include <algorithm>

#include "common/base/log.h"
#include "connect/sink/table_writer.h"

namespace edgelog::connect {
namespace {

const Column* column_named(const std::vector<Column>& table, const std::string& name, bool ignores_case) {
  const auto found = std::ranges::find(table, folded(name, ignores_case),
                                       [&](const Column& column) { return folded(column.name, ignores_case); });
  return found == table.end() ? nullptr : &*found;
}

// The lengths let MySQL index all three.
std::vector<Column> missing_result_columns(const std::vector<Column>& table, const TableRules& rules) {
  std::vector<Column> missing{
      {rules.key, Type::text, "", 512}, {window_column, Type::int64}, {query_column, Type::text, "", 250}};
  std::erase_if(missing, [&](const Column& one) { return column_named(table, one.name, rules.ignores_case); });
  return missing;
}

// The default names the query of the rows that the table has. A query with several tasks has no single name.
Error cannot_correct(const std::string& table, const std::vector<Column>& missing, const WindowResult& result) {
  const bool one_step = missing.size() == 1 && missing.front().name == query_column && !result.relayed &&
                        result.query.find_first_of(".'\\") == std::string::npos;
  return {Code::invalid,
          fmt::format("table {} cannot take a query's correction, which would count twice as a further row: that needs "
                      "the key's column, {} as a 64-bit integer, and {}. Give the sink a new name and a new table, or "
                      "keep the history with rows = \"all\"{}",
                      table, window_column, query_column,
                      one_step ? fmt::format(". If all its rows are of this query, you can also run: ALTER TABLE {} "
                                             "ADD {} varchar(250) DEFAULT '{}'",
                                             table, query_column, result.query)
                               : "")};
}

}  // namespace

bool TableWriter::has_results(Records records) const {
  return std::ranges::any_of(records,
                             [&](const Record* record) { return window_result_of(reader_, *record).has_value(); });
}

bool TableWriter::follows_corrections(const Table& table) const {
  const TableRules& rules = store_.rules();
  const std::vector<Column>& columns = table.description.columns;
  const Column* const window = column_named(columns, window_column, false);
  return window != nullptr &&
         (window->type == Type::int64 || window->type == Type::float64 || window->type == Type::numeric ||
          window->type == Type::number) &&
         column_named(columns, rules.key, rules.ignores_case) != nullptr &&
         (settings_.latest || column_named(columns, query_column, false) != nullptr);
}

bool TableWriter::would_append_results(const Table& table, Records records) const {
  return !settings_.latest && !settings_.keeps_history && !follows_corrections(table) && has_results(records);
}

// Only an empty table gets them: a correction could not find rows that were written without.
Status TableWriter::add_result_columns(Table& table) {
  const std::vector<Column> missing = missing_result_columns(table.description.columns, store_.rules());
  if (missing.empty() || !store_.rules().add_columns || table.fixed_columns) return Ok{};
  const auto empty = TAKE(store_.is_empty(table.name));
  if (!empty) return Ok{};
  if (const Status added = store_.add_columns(table.name, missing); !added)
    return added.error().code == Code::unsupported ? Status(Ok{}) : added;
  TRY(describe(table));
  if (!follows_corrections(table)) return Ok{};
  if (const Status indexed = store_.add_window_index(table.name); !indexed)
    LOG(warning, "{}: {}; each result scans table {} until you index its columns {} and {}", settings_.name,
        indexed.error().what, table.name, window_column, store_.rules().key);
  return describe(table);
}

Status TableWriter::prepare_for_results(Table& table, Records records) {
  if (!would_append_results(table, records)) return Ok{};
  TRY(add_result_columns(table));
  if (follows_corrections(table)) return Ok{};
  for (const Record* record : records)
    if (const auto result = window_result_of(reader_, *record); result && (result->retracted || result->replaces > 0))
      return cannot_correct(table.name, missing_result_columns(table.description.columns, store_.rules()), *result);
  return Ok{};
}

void TableWriter::note_history(const Table& table) {
  if (!settings_.keeps_history || !notice_.empty() || follows_corrections(table) || !has_results(table.records)) return;
  warn(fmt::format(
      "table {} holds a query's corrections and retractions as further rows, so sums over it are too high; for a "
      "table of the current rows, give the sink a new name, a new table, and no setting `rows`",
      table.name));
}

}  // namespace edgelog::connect
