#include "lake/tables/topic_table.h"

#include <algorithm>

#include "lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

constexpr std::int64_t store_age_every_ms = 86'400'000, sweep_every_ms = 3'600'000, merge_again_ms = 600'000,
                       look_for_missing_ms = 30'000;

void add_findings(const Eraser& eraser, Progress& progress) {
  for (const auto& [id, found] : eraser.found()) {
    Erased& erased = progress.erased[id];
    erased.rows += found.rows;
    for (const auto& [column, rows] : found.elsewhere) erased.elsewhere[column] += rows;
  }
}

// The columns from `first` on that have no cell in `rows`, and an erased value in their name.
std::set<std::size_t> columns_to_drop(Eraser& eraser, const Columns& columns, std::size_t first, const Rows& rows) {
  std::set<std::size_t> indexes;
  for (std::size_t i = first; i < columns.size(); ++i)
    if (!rows.uses(i) && eraser.names(columns[i])) indexes.insert(i);
  return indexes;
}

Columns without(Columns columns, const std::set<std::size_t>& dropped) {
  for (const std::size_t index : dropped) columns[index] = {};
  return columns;
}

bool lie_between(const Rows& rows, const Progress& before, const Progress& after) {
  const auto next_in = [](const Progress& progress, std::int64_t partition) {
    const auto found = progress.positions.find(static_cast<std::int32_t>(partition));
    return found == progress.positions.end() ? 0 : found->second.next;
  };
  for (std::size_t row = 0; row < rows.count; ++row) {
    const std::int64_t partition = rows.columns[fixed::partition].values[row],
                       offset = rows.columns[fixed::offset].values[row];
    if (offset < next_in(before, partition) || offset >= next_in(after, partition)) return false;
  }
  return true;
}

}  // namespace

Result<std::unique_ptr<TopicTable>> TopicTable::open(Folder folder, const TableRules& rules, const std::string& uuid,
                                                     WallMillis now, GoingOn going_on) {
  auto table = TAKE(Table::claim(
      std::move(folder), {.columns = fixed_columns(), .by_month = true, .uuid = uuid, .history = rules.history}, now));
  const Columns fixed = fixed_columns();
  if (std::ranges::mismatch(fixed, table.metadata().columns).in1 != fixed.end() || !table.metadata().by_month)
    return Error{Code::corrupt, table.folder().url("") + " is not the table of a topic; move it away"};
  return std::unique_ptr<TopicTable>(new TopicTable(std::move(table), rules, std::move(going_on)));
}

TopicTable::TopicTable(Table table, const TableRules& rules, GoingOn going_on)
    : table_(std::move(table)),
      rules_(rules),
      going_on_(std::move(going_on)),
      schema_(table_.metadata().columns, rules.declared),
      sweep_at_ms_(table_.metadata().age_ms + (table_.missing().empty() ? sweep_every_ms : look_for_missing_ms)) {
  discard_pending();
}

std::string TopicTable::damage() const {
  const std::vector<std::string>& missing = table_.missing();
  if (missing.empty()) return damage_;
  const std::string more = missing.size() > 1 ? ", as are " + std::to_string(missing.size() - 1) + " more files" : "";
  return table_.folder().url(missing[0]) + " is missing or cut short" + more + ", so queries fail; " +
         table_.folder().remedy();
}

void TopicTable::discard_pending() {
  rows_ = {};
  replacements_ = {};
  misfits_ = 0;
  pending_ = committed();
  const auto own = rules_.own_retention ? rules_.own_retention(pending_.own_retention_ms) : std::nullopt;
  pending_.own_retention_ms = own ? std::optional(to_millis(*own)) : std::nullopt;
  schema_ = Schema(table_.metadata().columns, rules_.declared);
}

Ages TopicTable::ages_at(WallMillis now) const {
  return {table_.age_ms(now), pending_.own_retention_ms.value_or(to_millis(rules_.retention))};
}

// The age grows no faster than the clock. Every commit notes it, since a worker of 0.7 expires rows without a trace.
void TopicTable::note_expiry(WallMillis now) {
  const Ages ages = ages_at(now);
  if (pending_.eras.empty() || ages.retention_ms == 0 || ages.now_ms < ages.retention_ms) return;
  pending_.expired_until = std::max(pending_.expired_until, WallMillis{now.value() - ages.retention_ms});
}

Status TopicTable::commit(WallMillis now) {
  ASSERT(lie_between(rows_, committed(), pending_) && "L1: a commit adds just the records between two positions");
  for (const Erasure& erasure : erasures_)
    ASSERT(committed().erased.contains(erasure.request.id) && "L5: the files obey a request before rows are added");
  Change change;
  TRY(remove_replaced_results(change));
  // The figure that a correction replaces may rest on the events of a request that is still open.
  change.ends_history = !change.removed.empty() &&
                        std::ranges::any_of(committed().erased, [](const auto& one) { return !one.second.complete; });
  if (!erasures_.empty()) erase_from_pending(Counting::all);
  if (!erasures_.empty()) note_missed_rows(now);
  const std::int64_t stored_ms = std::max(table_.age_ms(now), pending_.eras.start_ms());
  auto files = TAKE(upload_rows(table_, schema_.columns(), std::exchange(rows_, {}), stored_ms, going_on_));
  misfits_ = 0;
  change.columns = schema_.columns();
  note_expiry(now);
  change.progress = pending_;
  change.added.insert(change.added.end(), files.begin(), files.end());
  TRY(table_.commit(std::move(change), now));
  erasures_.clear();
  return Ok{};
}

Status TopicTable::obey(std::vector<Erasure> erasures, WallMillis now) {
  erasures_ = erasures;
  std::erase_if(erasures, [&](const Erasure& erasure) { return committed().erased.contains(erasure.request.id); });
  if (erasures.empty()) return Ok{};
  erase_from_pending(Counting::erased_rows);  // A column may be left with no row at all.
  // The files may hold rows of a log that was since restored or recreated, whose offsets say nothing.
  for (auto& [request, reach] : erasures) reach = {!request.repeated, reach.ends, request.made};
  return erase_from_files(erasures, now);
}

void TopicTable::drop_columns(const std::set<std::size_t>& indexes) {
  if (!indexes.empty()) schema_ = Schema(without(schema_.columns(), indexes), rules_.declared);
}

// The rows that stay are looked at again by each call, so only the last one before their commit counts them.
void TopicTable::erase_from_pending(Counting counting) {
  Eraser eraser(erasures_);
  eraser.erase(schema_.columns(), rows_);
  if (counting == Counting::all)
    add_findings(eraser, pending_);
  else
    for (const auto& [id, found] : eraser.found()) pending_.erased[id].rows += found.rows;
  drop_columns(columns_to_drop(eraser, schema_.columns(), table_.metadata().columns.size(), rows_));
}

// A site that was offline delivers events from before a request. Nobody has agreed to erase those, so they stay.
// After a restore, so do rows at the request's offsets whose arrival time may be wrong.
void TopicTable::note_missed_rows(WallMillis now) {
  std::vector<Erasure> wider = erasures_;
  for (auto& [request, reach] : wider) {
    if (reach.arrived_by) reach.ends = request.ends;
    reach.arrived_by = request.made;
  }
  Eraser finder(std::move(wider));
  finder.find(schema_.columns(), rows_);
  for (const auto& [id, found] : finder.found())
    if (found.rows > 0) pending_.erased[id].missed_at_ms = now.value();
}

Status TopicTable::erase_from_files(const std::vector<Erasure>& erasures, WallMillis now) {
  Eraser finder(erasures), eraser(erasures);
  const Columns& stored = table_.metadata().columns;
  std::set<std::size_t> dropped = columns_to_drop(finder, stored, fixed::count, rows_);
  FileList affected;
  for (const DataFile* file : table_.files()) {
    std::size_t named = 0;
    TRY(visit_file(table_.folder(), stored, *file, [&](Rows& rows) -> Status {
      named += finder.erase(stored, rows);
      std::erase_if(dropped, [&](std::size_t column) { return rows.uses(column); });
      return going_on_() ? Status(Ok{}) : stopping();
    }));
    if (named > 0) affected.push_back(file);
  }
  if (!dropped.empty()) affected = table_.files();  // Each file has the names of all columns.
  const Columns columns = without(stored, dropped);
  Change change{.columns = columns, .ends_history = true};
  const RowFilter erase = [&](Rows& rows) { eraser.erase(stored, rows); };
  for (const DataFile* file : affected) TRY(rewrite(table_, columns, {file}, erase, going_on_, change));
  for (Progress* progress : {&pending_, &change.progress.emplace(committed())}) {
    for (const Erasure& erasure : erasures) progress->erased.try_emplace(erasure.request.id);
    add_findings(finder, *progress);
    for (auto& [id, earlier] : progress->erased)
      for (const std::size_t column : dropped) earlier.elsewhere.erase(stored[column].name);
  }
  drop_columns(dropped);
  TRY(table_.commit(std::move(change), now));
  return table_.sweep();
}

Status TopicTable::merge(const FileList& files, WallMillis now) {
  Change change{.same_rows = true};
  const Status merged = rewrite(table_, table_.metadata().columns, files, {}, going_on_, change);
  if (!merged && (merged.error().code == Code::corrupt || merged.error().code == Code::not_found)) {
    damage_ = merged.error().what;
    damage_ms_ = table_.age_ms(now);
    sweep_soon();
    return Ok{};
  }
  TRY(merged);
  damage_.clear();
  return table_.commit(std::move(change), now);
}

Result<bool> TopicTable::tidy(WallMillis now) {
  const Ages ages = ages_at(now);
  const FileList files = table_.files();
  Change expiry;
  for (const DataFile* file : past_retention(files, ages)) expiry.removed.insert(file->name);
  // Only a commit stores the age, and retention must go on while no row comes.
  const bool ages_on = ages.retention_ms > 0 && ages.now_ms - table_.metadata().age_ms >= store_age_every_ms;
  const bool may_merge = table_.missing().empty() && (damage_.empty() || ages.now_ms - damage_ms_ >= merge_again_ms);
  if (table_.has_expired_files()) {
    TRY(table_.delete_expired_files());
  } else if (!expiry.removed.empty() || ages_on) {
    note_expiry(now);
    expiry.progress.emplace(committed()).expired_until = pending_.expired_until;
    TRY(table_.commit(std::move(expiry), now));
  } else if (const FileList plan = may_merge ? plan_merge(files, ages, committed().eras) : FileList(); !plan.empty()) {
    TRY(merge(plan, now));
  } else if (table_.has_only_expired_history(now) || table_.is_ahead_of(now)) {
    TRY(table_.commit({}, now));
  } else if (ages.now_ms >= sweep_at_ms_) {
    TRY(table_.sweep());
    sweep_at_ms_ = ages.now_ms + (table_.missing().empty() ? sweep_every_ms : look_for_missing_ms);
  } else {
    return false;
  }
  return true;
}

}  // namespace edgelog::lake
