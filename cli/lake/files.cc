#include "cli/lake/files.h"

#include <fmt/format.h>

#include <bit>

#include "common/bucket/retrying.h"
#include "common/config/table.h"
#include "common/text/iso8601.h"
#include "common/text/strings.h"
#include "lake/rescue/accounting.h"
#include "lake/rows/fixed_columns.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

// It is empty for a null.
std::string cell_text(const lake::Columns& columns, const lake::Rows& rows, std::size_t column, std::size_t row) {
  const auto cell = rows.cell(column, row);
  if (!cell) return "";
  switch (columns[column].type) {
    case lake::Type::boolean: return *cell != 0 ? "true" : "false";
    case lake::Type::integer: return std::to_string(*cell);
    case lake::Type::number: return fmt::format("{}", std::bit_cast<double>(*cell));
    case lake::Type::time: return text::format_iso8601(WallMillis{*cell / 1000});
    default: return std::string(rows.columns[column].text(*cell));
  }
}

}  // namespace

Result<std::vector<lake::Settings>> read_lake_settings(const std::string& path) {
  const auto document = TAKE(config::Document::from_file(path));
  std::vector<lake::Settings> lakes;
  for (const auto& [name, table] : document.root().named_tables("lake"))
    lakes.push_back(lake::read_settings(name, table));
  return lakes;
}

Result<std::shared_ptr<bucket::Bucket>> open_store(const bucket::Settings& settings) {
  const auto store = TAKE(bucket::open(settings));
  return bucket::with_retries(store);
}

Result<Matches> search_table(bucket::Bucket& store, const lake::Erasure& erasure, const VisitMatch& visit) {
  const lake::Request& request = erasure.request;
  const auto loaded = TAKE(lake::load_table_files({&store, lake::topic_prefix(request.topic)}));
  const std::optional<lake::TableFiles>& table = loaded;
  if (!table) return Error{Code::not_found, fmt::format("{} has no table {}", store.url(), request.topic)};
  const lake::Columns& columns = table->metadata.columns;
  lake::Eraser eraser({erasure});
  Matches matches;
  for (const lake::Column& column : columns)
    matches.fields.insert({text::lower_case(column.name), text::lower_case(column.field)});
  std::int64_t read = 0;
  for (const lake::DataFile* file : table->contents.files()) {
    const auto search = [&](const lake::Rows& rows) -> Status {
      const auto found = eraser.find(columns, rows);
      for (std::size_t row = 0; row < rows.count; ++row) {
        if (found[row] == lake::Eraser::Match::none) continue;
        ++(found[row] == lake::Eraser::Match::named ? matches.named : matches.loose);
        TRY(visit(columns, rows, row, found[row]));
      }
      return Ok{};
    };
    TRY(visit_file(table->folder, columns, *file, search));
    read += file->rows;
    show_progress(fmt::format("Searched {} of {} of {}", count_text(read), plural(table->metadata.totals().rows, "row"),
                              request.topic));
  }
  if (const auto found = eraser.found().find(request.id); found != eraser.found().end())
    matches.loose_by_column = found->second.elsewhere;
  matches.hashes = eraser.met_hashes();
  return matches;
}

std::string row_text(const lake::Columns& columns, const lake::Rows& rows, std::size_t row) {
  constexpr std::size_t line_max = 200;
  const auto cell = [&](std::size_t column) { return cell_text(columns, rows, column, row); };
  std::string line = fmt::format("{}  {}{}{} ", cell(lake::fixed::event_time), cell(lake::fixed::site),
                                 rows.cell(lake::fixed::site, row) ? "/" : "", cell(lake::fixed::device));
  for (std::size_t column = lake::fixed::misfits; column < columns.size(); ++column)
    if (rows.cell(column, row) && !columns[column].nested && columns[column].type != lake::Type::time)
      line += fmt::format(" {}={}", columns[column].name, cell(column));
  return printable(line.size() > line_max ? line.substr(0, line_max) + "..." : line);
}

void write_column_names(const lake::Columns& columns, csv::Writer& out) {
  for (const lake::Column& column : columns)
    if (!column.dropped()) out.text(column.name);
  out.end_row();
}

void write_cells(const lake::Columns& columns, const lake::Rows& rows, std::size_t row, csv::Writer& out) {
  for (std::size_t column = 0; column < columns.size(); ++column) {
    if (columns[column].dropped()) continue;
    const std::string cell = cell_text(columns, rows, column, row);
    lake::holds_bytes(columns[column].type) ? out.text(cell) : out.number(cell);
  }
  out.end_row();
}

}  // namespace edgelog::ops::cli
