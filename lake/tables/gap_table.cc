#include "lake/tables/gap_table.h"

#include <algorithm>

#include "lake/iceberg/small_table.h"
#include "lake/tables/data_files.h"

namespace edgelog::lake {
namespace {

enum GapColumn : std::size_t { gap_site, gap_agent, gap_topic, gap_reason, gap_from, gap_until, gap_events };

Columns gap_columns() {
  return {{"site", Type::text},      {"agent", Type::text},      {"topic", Type::text},    {"reason", Type::text},
          {"lost_from", Type::time}, {"lost_until", Type::time}, {"events", Type::integer}};
}

Gap gap_in(const Rows& rows, std::size_t row) {
  const auto text = [&](GapColumn column) {
    const auto cell = rows.cell(column, row);
    return std::string(cell ? rows.columns[column].text(*cell) : "");
  };
  const auto moment = [&](GapColumn column) {
    const auto cell = rows.cell(column, row);
    return cell ? std::optional(WallMillis{*cell / 1000}) : std::nullopt;
  };
  return {text(gap_site),   text(gap_agent),   text(gap_topic),           text(gap_reason),
          moment(gap_from), moment(gap_until), rows.cell(gap_events, row)};
}

Rows rows_of_gaps(const Gaps& gaps) {
  Rows rows;
  for (const auto& [key, gap] : gaps.rows()) {
    for (std::size_t column = gap_site; const std::string* text : {&gap.site, &gap.agent, &gap.topic, &gap.reason}) {
      if (!text->empty()) rows.set_text(column, *text);
      ++column;
    }
    if (gap.from) rows.set_integer(gap_from, gap.from->value() * 1000);
    if (gap.until) rows.set_integer(gap_until, gap.until->value() * 1000);
    if (gap.events) rows.set_integer(gap_events, *gap.events);
    rows.end_row();
  }
  return rows;
}

Result<Gaps> read_gaps(const Folder& folder, const FileList& files) {
  Gaps gaps;
  for (const DataFile* file : files)
    TRY(visit_file(folder, gap_columns(), *file, [&](const Rows& rows) -> Status {
      for (std::size_t row = 0; row < rows.count; ++row) gaps.add(gap_in(rows, row));
      return Ok{};
    }));
  return gaps;
}

// An unknown start is the earliest.
void widen(Gap& row, const Gap& gap, bool is_another_loss) {
  if (row.site.empty()) row.site = gap.site;
  row.from = std::min(row.from, gap.from);
  row.until = std::max(row.until, gap.until);
  row.events =
      is_another_loss && row.events && gap.events ? *row.events + *gap.events : std::max(row.events, gap.events);
}

}  // namespace

void Gaps::join(const Gap& gap, bool is_another_loss) {
  const std::int64_t day = gap.until ? gap.until->value() / 86'400'000 : INT64_MAX;
  const auto [row, added] = rows_.try_emplace({day, gap.agent, gap.topic, gap.reason}, gap);
  if (!added) widen(row->second, gap, is_another_loss);
}

void Gaps::merge(const Gaps& other) {
  for (const auto& [key, gap] : other.rows_) join(gap, false);
}

void Gaps::drop(std::string_view reason) {
  std::erase_if(rows_, [&](const auto& row) { return row.second.reason == reason; });
}

// A day that is merged again later joins its row once more, so the counts must not add up here.
void Gaps::shrink(std::size_t count) {
  std::map<Key, Gap> joined;
  while (!rows_.empty() && rows_.size() + joined.size() > count) {
    const Gap gap = std::move(rows_.extract(rows_.begin()).mapped());
    const auto [row, added] = joined.try_emplace({0, gap.agent, gap.topic, gap.reason}, gap);
    if (!added) widen(row->second, gap, false);
  }
  for (const auto& [key, gap] : joined) join(gap, false);
}

Result<Gaps> load_gaps(const Folder& folder) {
  const auto newest = TAKE(load_newest(*folder.bucket, folder.prefix, folder.limits));
  const std::optional<Version>& version = newest;
  if (!version) return Gaps();
  const auto contents = TAKE(folder.read_contents(version->metadata));
  return read_gaps(folder, contents.files());
}

Status store_gaps(const Folder& folder, const Gaps& gaps, bool keeps_unreadable, WallMillis now) {
  const auto merged = [&](const Table& table) -> Result<Rows> {
    auto all = TAKE(read_gaps(folder, table.files()));
    if (!keeps_unreadable) all.drop(gaps_unreadable);
    all.merge(gaps);
    all.shrink();
    return rows_of_gaps(all);
  };
  return update_rows(folder, gap_columns(), merged, History::kept, now);
}

}  // namespace edgelog::lake
