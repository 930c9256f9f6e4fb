#include "erase/sink/table_eraser.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/io/loop.h"
#include "lake/rows/fixed_columns.h"
#include "ops/model/format.h"

namespace edgelog::connect {
namespace {

constexpr std::size_t page_rows_max = 2'000, fingerprint_bytes_max = 32 << 20;

// A row has no offset, so only its time tells whether it is from before a request.
std::vector<lake::Erasure> erasures_of(const std::vector<lake::Request>& requests, bool at_any_time) {
  std::vector<lake::Erasure> erasures;
  for (const lake::Request& request : requests)
    erasures.push_back(
        {request, {.all_rows = at_any_time || request.version == lake::undo_version, .arrived_by = request.made}});
  return erasures;
}

std::vector<lake::Request> all_requests_of(const TableErasure& erasure) {
  std::vector<lake::Request> all = erasure.requests;
  for (const auto& requests : erasure.of_other_topics) all.insert(all.end(), requests.begin(), requests.end());
  return all;
}

}  // namespace

TableEraser::TableEraser(TableStore& store, const TableErasure& erasure, std::function<bool()> going_on)
    : rows_(*store.stored_rows()),
      table_(erasure.table.name),
      vanished_columns_(erasure.table.vanished_columns),
      requests_(erasure.requests),
      going_on_(std::move(going_on)),
      is_corrected_(erasure.form.is_corrected),
      has_unmarked_imports_(
          std::ranges::any_of(requests_, [](const lake::Request& one) { return one.replaced.has_value(); }) &&
          !std::ranges::contains(erasure.table.description.columns, import_column, &Column::name)),
      events_(erasure.table.description, erasure.table.rules, all_requests_of(erasure), erasure.form),
      columns_(events_.columns()),
      by_value_(erasures_of(requests_, true)),
      by_time_(erasures_of(requests_, false)) {
  for (const auto& requests : erasure.of_other_topics) of_other_topics_.emplace_back(erasures_of(requests, false));
  for (Column& column : columns_)
    if (column.name == erasure.renamed.first) column.name = erasure.renamed.second;
}

// A time before 2000 or in the future comes from a wrong clock, so its row may be from before the request.
void TableEraser::count_row(const lake::Rows& rows, std::size_t row, bool is_earlier, Counts& counts) const {
  if (is_earlier)
    ++counts.named;
  else if (!is_corrected_ && !lake::Reach{.arrived_by = io::wall_now()}.has(rows, row))
    ++counts.timeless;
  else if (!is_corrected_ && !has_unmarked_imports_)
    ++counts.later;
}

void TableEraser::judge(Page& page, Search& search) {
  constexpr auto named = lake::Eraser::Match::named;
  const auto by_value = by_value_.find(page.schema.columns(), page.rows);
  if (std::ranges::count(by_value, named) == 0) return;
  const auto by_time = by_time_.find(page.schema.columns(), page.rows);
  std::vector<lake::Eraser::Match> by_all = by_time;
  for (lake::Eraser& other : of_other_topics_)
    std::ranges::transform(by_all, other.find(page.schema.columns(), page.rows), by_all.begin(), std::ranges::min);
  for (const auto& [row, request] : by_value_.namings()) {
    Counts& counts = search.by_request[request->id];
    count_row(page.rows, row, by_time[row] == named, counts);
    counts.shared += static_cast<int>(by_time[row] == named && by_all[row] != named);
    if (by_all[row] != named) continue;
    search.is_cut = search.bytes >= fingerprint_bytes_max;
    if (!search.is_cut && search.fingerprints.insert(page.fingerprints[row]).second)
      search.bytes += page.fingerprints[row].size();
  }
}

Result<TableEraser::Search> TableEraser::search() {
  Search search;
  const auto new_page = [] { return std::make_unique<Page>(lake::Schema(lake::fixed_columns(), {})); };
  std::unique_ptr<Page> page = new_page();
  const StoredRows::Visit visit = [&](std::string_view fingerprint, StoredRows::Cells cells) -> Status {
    events_.add(cells, page->schema, page->rows);
    page->fingerprints.emplace_back(fingerprint);
    if (page->rows.count < page_rows_max) return Ok{};
    judge(*std::exchange(page, new_page()), search);
    return going_on_() ? Status(Ok{}) : Error{Code::closed, "stopping"};
  };
  TRY(rows_.scan(table_, columns_, visit));
  judge(*page, search);
  return search;
}

// Returns the last search, which has found nothing to delete. Another worker may delete the same rows, so only
// finding them again shows that they stay.
Result<TableEraser::Search> TableEraser::delete_all() {
  for (std::set<std::string> tried;;) {
    auto found = search();
    if (!found || found->fingerprints.empty()) return found;
    if (found->fingerprints == tried)
      return Error{Code::io,
                   fmt::format("table {} keeps rows that the sink deletes; look for a trigger or a rule", table_)};
    tried = std::move(found->fingerprints);
    const auto deleted = TAKE(rows_.erase_rows(table_, columns_, std::vector(tried.begin(), tried.end())));
    deleted_ += deleted;
  }
}

Result<std::vector<ops::ObeyedRequest>> TableEraser::run() {
  auto left = TAKE(has_work() ? delete_all() : Result<Search>(Search{}));
  if (has_work()) TRY(rows_.drop_deleted_bytes());
  std::vector<ops::ObeyedRequest> obeyed;
  for (const lake::Request& request : requests_) {
    const auto found = by_time_.found().find(request.id);
    const std::int64_t rows = found == by_time_.found().end() ? 0 : std::min(found->second.rows, deleted_);
    const Counts& counts = left.by_request[request.id];
    obeyed.push_back({request.id, rows, counts.later, counts.shared, events_.lacked_by(request),
                      events_.first_needed(request, vanished_columns_)});
    if (counts.timeless > 0)
      obeyed.back().left = fmt::format("{} in table {} whose time is missing or cannot be right",
                                       ops::plural(counts.timeless, "row"), table_);
  }
  return obeyed;
}

Result<std::vector<std::int64_t>> TableEraser::count() {
  auto found = TAKE(has_work() ? search() : Result<Search>(Search{}));
  std::vector<std::int64_t> rows;
  rows.reserve(requests_.size());
  for (const lake::Request& request : requests_)
    rows.push_back(found.by_request[request.id].named + found.by_request[request.id].timeless);
  return rows;
}

}  // namespace edgelog::connect
