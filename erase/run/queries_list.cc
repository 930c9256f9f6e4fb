#include "erase/run/queries_list.h"

#include <fmt/core.h>

#include <numeric>

#include "erase/match/eraser.h"
#include "erase/run/queries.h"
#include "lake/reader/archive.h"
#include "lake/reader/rereading.h"
#include "lake/rows/fixed_columns.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/follower.h"
#include "ops/model/format.h"

namespace edgelog::ops::erasing {
namespace {

// A query may go by either time of a row.
void add_times_of_row(const lake::Rows& rows, std::size_t row, UndoneEntry& period) {
  for (const std::size_t column : {lake::fixed::event_time, lake::fixed::arrival_time}) {
    const auto time_us = rows.cell(column, row);
    if (!time_us) continue;
    period.from_ms = std::min(period.from_ms, *time_us / 1000);
    period.to_ms = std::max(period.to_ms, *time_us / 1000 + 1);
  }
}

Status add_times_in_file(const Archive& archive, const lake::DataFile& file, lake::Eraser& eraser,
                         UndoneEntry& period) {
  std::vector<std::size_t> columns(archive.columns().size());
  std::iota(columns.begin(), columns.end(), 0);
  const auto pieces = TAKE(archive.pieces(file));
  for (const lake::Piece& piece : pieces) {
    const auto rows = TAKE(archive.read(piece, columns));
    const std::vector<lake::Eraser::Match> matches = eraser.find(archive.columns(), rows);
    for (std::size_t row = 0; row < rows.count; ++row)
      if (matches[row] == lake::Eraser::Match::named) add_times_of_row(rows, row, period);
  }
  return Ok{};
}

// Queries read the table through its catalog too, so one that is not announced has no rows for them.
Status add_times_in_lake(Cluster& cluster, const lake::Request& request, UndoneEntry& period) {
  lake::Selection selection;
  if (request.from) selection.from_ms = request.from->value();
  if (request.to) selection.to_ms = request.to->value();
  const auto archive = TAKE(Archive::open(cluster, request.topic, selection, Prefer::lake));
  if (!archive.has_table() && archive.missing()) return archive.missing()->error();
  lake::Eraser eraser({{request, {.all_rows = true}}});
  std::int64_t searched = 0;
  for (const lake::DataFile& file : archive.files()) {
    TRY(add_times_in_file(archive, file, eraser, period));
    show_progress(fmt::format("Searched {} of the table {}", plural(++searched, "file"), request.topic));
  }
  return Ok{};
}

}  // namespace

Result<std::vector<ListedEntry>> read_undone_entries(Cluster& cluster) {
  std::map<std::string, ListedEntry> by_key;
  const Reader::Visit visit = [&](const EventView& record) {
    by_key.insert_or_assign(std::string(record.key()),
                            ListedEntry{record.offset, parse_undone_entry(record.key(), record.value())});
    return true;
  };
  TRY(cluster.retrying([&cluster] { return cluster.refresh(); }));
  TRY(cluster.retrying([&] { return Follower(cluster, undone_topic).read_on(visit); }));
  std::vector<ListedEntry> entries;
  entries.reserve(by_key.size());
  for (auto& [key, listed] : by_key) entries.push_back(std::move(listed));
  return entries;
}

Result<bool> lake_has_rows(Cluster& cluster, const lake::Request& request) {
  UndoneEntry period{.from_ms = INT64_MAX};
  TRY(reading_again_if_replaced([&] { return add_times_in_lake(cluster, request, period); }));
  return period.from_ms < period.to_ms;
}

Status list_lake_periods(Cluster& cluster, const cli::Lakes& lakes, const std::vector<lake::Request>& requests) {
  for (const lake::Request& request : requests) {
    const auto reads_topic = [&](const cli::QueryLink& query) {
      return std::ranges::count(query.from, request.topic) > 0;
    };
    if (request.results || !cluster.topic(request.topic) || lakes.with_table(request.topic).empty() ||
        std::ranges::none_of(lakes.queries(), reads_topic))
      continue;
    UndoneEntry period{UndoneEntry::Kind::awaited_period, request.topic, INT64_MAX, 0, {}, 0, request.id};
    if (!reading_again_if_replaced([&] { return add_times_in_lake(cluster, request, period); })) {
      period.from_ms = request.from.value_or(WallMillis{0}).value();
      period.to_ms = io::wall_now().value();
    }
    if (period.from_ms < period.to_ms) TRY(list_period(cluster, period));
  }
  return Ok{};
}

Status release_lake_periods(Cluster& cluster, cli::Lakes& lakes) {
  auto entries = TAKE(read_undone_entries(cluster));
  for (ListedEntry& listed : entries) {
    UndoneEntry& period = listed.entry;
    if (period.kind != UndoneEntry::Kind::awaited_period) continue;
    TRY(lakes.topic().catch_up());
    const auto has_replied = [&](const std::string& name) {
      return lakes.topic().reply(period.request, name) != nullptr;
    };
    if (!lakes.topic().requests().contains(period.request) ||
        !std::ranges::all_of(lakes.with_table(period.topic), has_replied))
      continue;
    period.kind = UndoneEntry::Kind::period;
    TRY(list_period(cluster, period));
  }
  return Ok{};
}

}  // namespace edgelog::ops::erasing
