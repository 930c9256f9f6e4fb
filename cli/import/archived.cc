#include "cli/import/archived.h"

#include "common/text/history.h"
#include "lake/reader/archive.h"
#include "lake/reader/holes.h"
#include "lake/reader/rereading.h"
#include "lake/rows/fixed_columns.h"
#include "lake/scan/record_maker.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::importing {
namespace {

bool may_repeat_an_import(const ImportRecord& own, const Findings& file, const Imports& all) {
  return file.has_changes && std::ranges::any_of(all.records, [&](const auto& entry) {
           const ImportRecord& other = entry.second;
           return !other.undone && other.site == own.site && other.topic == own.topic &&
                  other.period().meets(file.period);
         });
}

// The margin shows that live events go on beyond the ends of the file.
lake::Selection rows_near(const ImportRecord& own, const Findings& file, const Imports& all) {
  constexpr std::int64_t margin_ms = 86'400'000;
  constexpr std::size_t named_keys_max = 100;
  lake::Selection selection{
      .within = {own.site}, .from_ms = file.period.first_ms - margin_ms, .to_ms = file.period.last_ms + margin_ms};
  if (file.devices.size() > named_keys_max || may_repeat_an_import(own, file, all)) return selection;
  for (const auto& [name, device] : file.devices) selection.keys.push_back(own.site + '/' + name);
  return selection;
}

void take_rows(const lake::Rows& rows, lake::RecordMaker& maker, const Imports& all, const TakeStored& take) {
  for (std::size_t row = 0; row < rows.count; ++row) {
    const lake::Event event = maker.make(rows, row);
    const auto header = std::ranges::find(event.headers, text::import_header, &lake::EventHeader::name);
    const std::string id(header == event.headers.end() ? "" : header->value.value_or(""));
    if (const auto known = all.records.find(id); known != all.records.end() && known->second.undone) continue;
    take({event.key.value_or(""), event.value.value_or(""), id,
          rows.cell(lake::fixed::event_time, row).value_or(0) / 1'000});
  }
}

Status take_file(const Archive& archive, const lake::DataFile& file, const Imports& all, const TakeStored& take) {
  lake::RecordMaker maker(archive.columns());
  std::vector<std::size_t> columns = maker.needed();
  if (std::ranges::count(columns, std::size_t{lake::fixed::event_time}) == 0)
    columns.push_back(lake::fixed::event_time);
  const auto pieces = TAKE(archive.pieces(file));
  for (const lake::Piece& piece : pieces) {
    const auto rows = TAKE(archive.read(piece, columns));
    take_rows(rows, maker, all, take);
  }
  return Ok{};
}

Status take_table(Cluster& cluster, const ImportRecord& own, const Findings& file, const Imports& all,
                  const TakeStored& take) {
  const auto archive = TAKE(Archive::open(cluster, own.topic, rows_near(own, file, all), Prefer::log));
  const auto& missing = archive.missing();
  if (missing && missing->makes_incomplete() && !is_hole(*missing)) return missing->error();
  std::int64_t left = std::ssize(archive.files());
  for (const lake::DataFile& one : archive.files()) {
    show_progress("Looking for these devices in the lake: " + plural(left--, "file") + " left");
    TRY(take_file(archive, one, all, take));
  }
  return Ok{};
}

}  // namespace

// A second attempt gives `take` some events again.
Status read_archived(Cluster& cluster, const ImportRecord& own, const Findings& file, const Imports& all,
                     const TakeStored& take) {
  return reading_again_if_replaced([&] { return take_table(cluster, own, file, all, take); });
}

}  // namespace edgelog::ops::importing
