#include "erase/sink/renamed_rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <numeric>

#include "ops/model/format.h"

namespace edgelog::connect {
namespace {

// The sink may have added a column of the old name again. That one has been searched.
SearchedTable with_old_name(SearchedTable table, const std::string& successor, const std::string& vanished) {
  std::erase_if(table.description.columns, [&](const Column& column) { return column.name == vanished; });
  for (Column& column : table.description.columns)
    if (column.name == successor) column.name = vanished;
  return table;
}

// If the columns of two conditions have vanished, no row would meet both.
lake::Request without_other_vanished(lake::Request request, const RowEvents& events, const SearchedTable& table,
                                     const std::string& vanished) {
  lake::Request single = request;
  std::erase_if(request.conditions, [&](const lake::Condition& condition) {
    single.conditions = {condition};
    return events.first_needed(single, {vanished}).empty() &&
           !events.first_needed(single, table.vanished_columns).empty();
  });
  return request;
}

}  // namespace

void add_left(ops::ObeyedRequest& obeyed, const std::string& rows) {
  if (!rows.empty()) obeyed.left.append(obeyed.left.empty() ? "" : ", and ").append(rows);
}

Status RenamedRows::add_counts(const TableErasure& erasure, const std::vector<std::size_t>& indexes,
                               const std::string& place) {
  const auto counts = TAKE(TableEraser(store_, erasure, going_on_).count());
  for (std::size_t i = 0; i < counts.size(); ++i)
    if (counts[i] > 0) add_left(obeyed_[indexes[i]], fmt::format("{} in {}", ops::plural(counts[i], "row"), place));
  return Ok{};
}

Status RenamedRows::search_stray(const SearchedTable& table, RowEvents::Form form) {
  std::vector<std::size_t> all(requests_.size());
  std::iota(all.begin(), all.end(), 0);
  return add_counts({table, requests_, {}, form}, all, fmt::format("table {}, which a sink once wrote", table.name));
}

Status RenamedRows::search_as(const SearchedTable& table, RowEvents::Form form, const std::string& vanished) {
  const RowEvents events(table.description, table.rules, {}, form);
  std::vector<lake::Request> needing;
  std::vector<std::size_t> indexes;
  for (std::size_t i = 0; i < requests_.size(); ++i) {
    if (requests_[i].anywhere || events.first_needed(requests_[i], {vanished}).empty()) continue;
    needing.push_back(without_other_vanished(requests_[i], events, table, vanished));
    indexes.push_back(i);
  }
  if (needing.empty()) return Ok{};
  for (const std::string& successor : table.successors) {
    if (successor == vanished || !std::ranges::contains(table.description.columns, successor, &Column::name)) continue;
    const SearchedTable as_before = with_old_name(table, successor, vanished);
    TRY(add_counts({as_before, needing, {}, form, {vanished, successor}}, indexes,
                   fmt::format("table {}, if its column {} is the former {}", table.name, successor, vanished)));
  }
  return Ok{};
}

Status RenamedRows::search_successors(const SearchedTable& table, RowEvents::Form form) {
  for (const std::string& vanished : table.vanished_columns) TRY(search_as(table, form, vanished));
  return Ok{};
}

}  // namespace edgelog::connect
