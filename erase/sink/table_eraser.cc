#include "erase/sink/table_eraser.h"

#include <fmt/core.h>

#include <algorithm>

#include "lake/rows/fixed_columns.h"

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
      by_value_(erasures_of(requests_, true)),
      by_time_(erasures_of(requests_, false)) {
  for (const auto& requests : erasure.of_other_topics) of_other_topics_.emplace_back(erasures_of(requests, false));
}

void TableEraser::judge(Page& page, Search& search) {
  constexpr auto named = lake::Eraser::Match::named;
  const auto by_value = by_value_.find(page.schema.columns(), page.rows);
  if (std::ranges::count(by_value, named) == 0) return;
  const auto by_time = by_time_.find(page.schema.columns(), page.rows);
  std::vector<lake::Eraser::Match> by_all = by_time;
  for (lake::Eraser& other : of_other_topics_)
    std::ranges::transform(by_all, other.find(page.schema.columns(), page.rows), by_all.begin(), std::ranges::min);
  for (std::size_t row = 0; row < page.rows.count; ++row) {
    const bool is_known_later =
        is_corrected_ || (has_unmarked_imports_ && page.rows.cell(lake::fixed::arrival_time, row));
    search.undated += static_cast<int>(by_value[row] == named && by_time[row] != named && !is_known_later);
    search.shared += static_cast<int>(by_time[row] == named && by_all[row] != named);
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
  TRY(rows_.scan(table_, events_.columns(), visit));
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
    const auto deleted = TAKE(rows_.erase_rows(table_, events_.columns(), std::vector(tried.begin(), tried.end())));
    deleted_ += deleted;
  }
}

Result<std::vector<ops::ObeyedRequest>> TableEraser::run() {
  const auto left = TAKE(has_work() ? delete_all() : Result<Search>(Search{}));
  if (has_work()) TRY(rows_.drop_deleted_bytes());
  std::vector<ops::ObeyedRequest> obeyed;
  for (const lake::Request& request : requests_) {
    const auto found = by_time_.found().find(request.id);
    const std::int64_t rows = found == by_time_.found().end() ? 0 : std::min(found->second.rows, deleted_);
    obeyed.push_back({request.id, rows, left.undated, left.shared, events_.lacked_by(request),
                      events_.first_needed(request, vanished_columns_)});
  }
  return obeyed;
}

}  // namespace edgelog::connect
