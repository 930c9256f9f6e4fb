#include "lake/rescue/repair.h"

#include <algorithm>
#include <map>
#include <set>

#include "lake/iceberg/holes.h"
#include "lake/rows/fixed_columns.h"
#include "lake/tables/records.h"

namespace edgelog::lake {
namespace {

std::string month_folder_of(const DataFile& file) { return file.name.substr(0, file.name.rfind('/')); }

// The rows of one month that the repaired table has so far, in eight bytes each. All rows of a result's key and window
// count as one, so that those of a newer file shut out the ones that they replaced.
class KnownRows {
 public:
  explicit KnownRows(const Columns& columns) : results_(columns) {}

  bool has(const Rows& rows, std::size_t row) const {
    return std::ranges::binary_search(sorted_, identity_of(rows, row));
  }
  void add(const Rows& rows) {
    for (std::size_t row = 0; row < rows.count; ++row) of_file_.push_back(identity_of(rows, row));
  }
  // Only now does has() know of the added rows.
  void end_file() {
    std::ranges::sort(of_file_);
    const auto added = sorted_.insert(sorted_.end(), of_file_.begin(), of_file_.end());
    std::inplace_merge(sorted_.begin(), added, sorted_.end());
    of_file_.clear();
  }

 private:
  std::uint64_t identity_of(const Rows& rows, std::size_t row) const {
    const auto result = results_.identity(rows, row);
    return result ? fnv1a(*result) : row_identity(rows, row);
  }

  ResultColumns results_;
  std::vector<std::uint64_t> sorted_, of_file_;
};

// Nothing if the table has obeyed a request that is no longer stored, since any stray row could be an erased one.
Result<std::optional<std::vector<Erasure>>> erasures_for(bucket::Bucket& bucket, const std::string& topic,
                                                         const Inventory& inventory) {
  const auto requests = TAKE(load_requests(bucket));
  const auto& obeyed = inventory.metadata.progress.erased;
  std::vector<Erasure> erasures;
  std::size_t found = 0;
  for (const Request& request : requests) {
    const auto erased = obeyed.find(request.id);
    const bool is_obeyed = erased != obeyed.end();
    found += is_obeyed ? 1 : 0;
    // The offsets of a request that erased nothing here may be those of an earlier topic. A worker applies the requests
    // that the table has not obeyed again, once it has compared their offsets with the log.
    const bool has_these_offsets = is_obeyed && (erased->second.rows > 0 || !erased->second.complete);
    if (is_obeyed || request.topic == topic)
      erasures.push_back(
          {request, {false, has_these_offsets ? request.ends : std::vector<std::int64_t>(), request.made}});
  }
  return found == obeyed.size() ? std::optional(std::move(erasures)) : std::nullopt;
}

bool was_committed(const Inventory& inventory, const Rows& rows, std::size_t row) {
  const auto& positions = inventory.metadata.progress.positions;
  const auto position = positions.find(static_cast<std::int32_t>(rows.cell(fixed::partition, row).value_or(-1)));
  return !inventory.has_version ||
         (position != positions.end() && rows.cell(fixed::offset, row) < position->second.next);
}

std::map<std::string, FileList> useful_strays(const Inventory& inventory, Duration retention) {
  std::set<std::string> months;
  for (const DataFile& file : inventory.lost) months.insert(month_folder_of(file));
  std::map<std::string, FileList> strays;
  for (const DataFile& file : inventory.strays)
    if ((inventory.lost_metadata || months.contains(month_folder_of(file))) &&
        past_retention({&file}, {inventory.metadata.age_ms, to_millis(retention)}).empty())
      strays[month_folder_of(file)].push_back(&file);
  return strays;
}

std::optional<Gap> gap_after(const Inventory& inventory, const std::string& topic, std::int64_t rows_left,
                             WallMillis now) {
  Gap gap{.topic = topic, .reason = "repair", .until = now};
  if (!inventory.has_version) return gap;
  gap.events = inventory.metadata.totals().rows - rows_left;
  if (gap.events <= 0) return std::nullopt;
  const auto is_dated = [](const DataFile& file) { return file.month.has_value(); };
  if (inventory.lost_metadata || !std::ranges::all_of(inventory.lost, is_dated)) return gap;
  std::int64_t from = INT64_MAX, until = INT64_MIN;
  for (const DataFile& file : inventory.lost) {
    from = std::min(from, file.times.first);
    until = std::max(until, file.times.second);
  }
  gap.from = WallMillis{from / 1000};
  gap.until = WallMillis{until / 1000};
  return gap;
}

// One for each month and era, so that readers miss neither the time between two lost files nor another topic's rows.
void note_holes(const Inventory& inventory, const Gap& gap, WallMillis now, Eras& eras) {
  if (!gap.from) {
    const auto cause = inventory.has_version ? Hole::Cause::repair : Hole::Cause::blind_repair;
    return note_hole(eras, {cause, Hole::unknown_start, now.value(), now.value()});
  }
  // The table's age grows no faster than the clock, so no file was stored later than this plus its age.
  const std::int64_t born_ms = inventory.metadata.clock.value() - inventory.metadata.age_ms;
  std::map<std::pair<std::int64_t, std::string>, Hole> holes;
  for (const DataFile& file : inventory.lost) {
    const Hole own{Hole::Cause::repair, file.times.first / 1000, file.times.second / 1000,
                   born_ms + stored_ms_of(file)};
    Hole& hole = holes.try_emplace({eras.start_ms(stored_ms_of(file)), month_folder_of(file)}, own).first->second;
    hole = {own.cause, std::min(hole.from_ms, own.from_ms), std::max(hole.to_ms, own.to_ms),
            std::max(hole.stored_by_ms, own.stored_by_ms)};
  }
  for (const auto& [place, hole] : holes) note_hole(eras, hole, place.first);
}

void move_past(const Rows& rows, Progress& progress) {
  for (std::size_t row = 0; row < rows.count; ++row) {
    std::int64_t& next =
        progress.positions[static_cast<std::int32_t>(rows.cell(fixed::partition, row).value_or(0))].next;
    next = std::max(next, rows.cell(fixed::offset, row).value_or(0) + 1);
  }
}

}  // namespace

Result<RepairPlan> Repair::salvage(const Inventory& inventory, WallMillis now, const Take& take) {
  RepairPlan plan{inventory.is_whole(), inventory.has_version};
  for (const DataFile& file : inventory.lost) plan.lost_files.push_back(file.name);
  for (const DataFile& file : inventory.intact) plan.kept_rows += file.rows;
  if (plan.is_whole) return plan;
  const auto erasures = TAKE(erasures_for(*folder_.bucket, topic_, inventory));
  const Columns& columns = inventory.metadata.columns;
  Eraser eraser(erasures.value_or(std::vector<Erasure>()));
  // The lost file may have had a correction, and a gap is better than a value that is wrong.
  const ResultColumns results(columns);
  const auto may_be_replaced = [&](const Rows& rows, std::size_t row) {
    return inventory.metadata.progress.replaced_rows > 0 && results.identity(rows, row).has_value();
  };
  for (const auto& [month, strays] : useful_strays(inventory, retention_of_(inventory.metadata.progress))) {
    if (!erasures) break;
    KnownRows known(columns);
    for (const DataFile& file : inventory.intact)
      if (month_folder_of(file) == month)
        TRY(visit_file(folder_, columns, file, [&](const Rows& rows) -> Status {
          known.add(rows);
          return Ok{};
        }));
    for (const DataFile* file : strays) {
      known.end_file();
      TRY(visit_file(folder_, columns, *file, [&](Rows& rows) -> Status {
        eraser.erase(columns, rows);
        std::vector<std::uint32_t> wanted;
        for (std::uint32_t row = 0; row < rows.count; ++row)
          if (was_committed(inventory, rows, row) && !known.has(rows, row) && !may_be_replaced(rows, row))
            wanted.push_back(row);
        if (wanted.empty()) return Ok{};
        rows.rearrange(wanted);
        known.add(rows);
        plan.salvaged_rows += std::ssize(wanted);
        return take(std::move(rows), stored_ms_of(*file));
      }));
    }
  }
  plan.gap = gap_after(inventory, topic_, plan.kept_rows + plan.salvaged_rows, now);
  return plan;
}

Result<RepairPlan> Repair::plan(WallMillis now) {
  const auto inventory = TAKE(take_inventory(folder_, checked_, going_on_));
  return salvage(inventory, now, [](const Rows&, std::int64_t) { return Status(Ok{}); });
}

Result<RepairPlan> Repair::perform(const RepairPlan& agreed, WallMillis now, std::uint64_t seed) {
  auto inventory = TAKE(take_inventory(folder_, checked_, going_on_));
  if (!inventory.has_version) inventory.metadata.clock = now;
  const auto first_upload = static_cast<std::int64_t>((seed % 1'000'000 + 1) * 1'000'000);
  Table table = Table::restart(folder_, inventory.metadata, inventory.highest_version + 1, first_upload);
  Change change{.added = inventory.intact};
  Progress progress = inventory.metadata.progress;
  auto done = salvage(inventory, now, [&](Rows rows, std::int64_t stored_ms) -> Status {
    move_past(rows, progress);
    const auto files = TAKE(upload_rows(table, inventory.metadata.columns, std::move(rows), stored_ms, going_on_));
    change.added.insert(change.added.end(), files.begin(), files.end());
    return Ok{};
  });
  if (!done || done->is_whole) return done;
  const auto lost_rows = [](const RepairPlan& each) { return each.gap ? each.gap->events.value_or(INT64_MAX) : 0; };
  if (lost_rows(*done) > lost_rows(agreed))
    return Error{Code::io,
                 folder_.url("") + " has lost more files meanwhile, so nothing was changed; run the command again"};
  if (const std::optional<Gap>& gap = done->gap) {
    progress.repaired_at = now;
    note_holes(inventory, *gap, now, progress.eras);
    Gaps gaps;
    gaps.add(*gap);
    TRY(store_gaps({folder_.bucket, gaps_prefix}, gaps, true, now));
  }
  change.progress = std::move(progress);
  TRY(table.commit(std::move(change), now));
  return done;
}

}  // namespace edgelog::lake
