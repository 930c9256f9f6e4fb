#include "connect/lake/tables/topic_table.h"

#include <algorithm>

#include "connect/lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

constexpr std::int64_t upkeep_every_ms = 86'400'000, merge_again_ms = 600'000;

void add_findings(const Eraser& eraser, Progress& progress) {
  for (const auto& [id, found] : eraser.found()) {
    Erased& erased = progress.erased[id];
    erased.rows += found.rows;
    for (const auto& [column, rows] : found.elsewhere) erased.elsewhere[column] += rows;
  }
}

}  // namespace

Result<std::unique_ptr<TopicTable>> TopicTable::open(Folder folder, const TableRules& rules, const std::string& uuid,
                                                     WallMillis now, GoingOn going_on) {
  auto table = Table::claim(std::move(folder), {fixed_columns(), true, uuid, rules.history}, now);
  if (!table) return table.error();
  const Columns fixed = fixed_columns();
  if (std::ranges::mismatch(fixed, table->metadata().columns).in1 != fixed.end() || !table->metadata().by_month)
    return Error{Code::corrupt, table->folder().url("") + " is not the table of a topic; move it away"};
  return std::unique_ptr<TopicTable>(new TopicTable(std::move(*table), rules, std::move(going_on)));
}

TopicTable::TopicTable(Table table, const TableRules& rules, GoingOn going_on)
    : table_(std::move(table)),
      retention_(rules.retention),
      going_on_(std::move(going_on)),
      schema_(table_.metadata().columns, rules.declared),
      pending_(committed()),
      swept_ms_(table_.metadata().age_ms) {}

void TopicTable::discard_pending() {
  rows_ = {};
  misfits_ = 0;
  pending_ = committed();
}

Status TopicTable::commit(WallMillis now) {
  if (!requests_.empty()) {
    Eraser eraser(requests_, Eraser::Reach::below_ends);
    eraser.erase(schema_.columns(), rows_);
    add_findings(eraser, pending_);
  }
  auto files = upload_rows(table_, schema_.columns(), std::exchange(rows_, {}), table_.age_ms(now), going_on_);
  if (!files) return files.error();
  misfits_ = 0;
  TRY(table_.commit({.columns = schema_.columns(), .progress = pending_, .added = std::move(*files)}, now));
  std::erase_if(requests_, [&](const Request& request) { return pending_.erased[request.id].complete; });
  return Ok{};
}

Status TopicTable::obey(std::vector<Request> requests, WallMillis now) {
  requests_ = requests;
  std::erase_if(requests, [&](const Request& request) { return committed().erased.contains(request.id); });
  return requests.empty() ? Ok{} : erase_from_files(requests, now);
}

// Offsets do not limit this: the files may hold rows of a log that was since restored or recreated.
Status TopicTable::erase_from_files(const std::vector<Request>& requests, WallMillis now) {
  Eraser finder(requests, Eraser::Reach::all_rows), eraser = Eraser(requests, Eraser::Reach::all_rows);
  Change change{.ends_history = true};
  for (const DataFile* file : table_.files()) {
    Rows rows;
    std::size_t named = 0;
    TRY(read_file(table_, *file, rows, [&]() -> Status {
      named += finder.erase(table_.metadata().columns, rows);
      rows = {};
      return going_on_() ? Status(Ok{}) : stopping();
    }));
    if (named == 0) continue;
    const auto rewritten = rewrite(table_, {file}, &eraser, going_on_);
    if (!rewritten) return rewritten.error();
    if (const std::optional<DataFile>& rest = *rewritten) change.added.push_back(*rest);
    change.removed.insert(file->name);
  }
  for (Progress* progress : {&pending_, &change.progress.emplace(committed())}) {
    for (const Request& request : requests) progress->erased[request.id] = {};
    add_findings(finder, *progress);
  }
  TRY(table_.commit(std::move(change), now));
  return table_.sweep();
}

Status TopicTable::merge(const FileList& files, WallMillis now) {
  const auto merged = rewrite(table_, files, nullptr, going_on_);
  if (!merged && (merged.error().code == Code::corrupt || merged.error().code == Code::not_found)) {
    damage_ = merged.error().what;
    damage_ms_ = table_.age_ms(now);
    return Ok{};
  }
  if (!merged) return merged.error();
  damage_.clear();
  Change change{.same_rows = true};
  if (const std::optional<DataFile>& file = *merged) change.added.push_back(*file);
  for (const DataFile* file : files) change.removed.insert(file->name);
  return table_.commit(std::move(change), now);
}

Result<bool> TopicTable::tidy(WallMillis now) {
  const Ages ages{table_.age_ms(now), to_millis(retention_)};
  const FileList files = table_.files();
  Change expiry;
  for (const DataFile* file : past_retention(files, ages)) expiry.removed.insert(file->name);
  // Only a commit stores the age, and retention must go on while no row comes.
  const bool ages_on = ages.retention_ms > 0 && ages.now_ms - table_.metadata().age_ms >= upkeep_every_ms;
  const bool may_merge = damage_.empty() || ages.now_ms - damage_ms_ >= merge_again_ms;
  if (!expiry.removed.empty() || ages_on) {
    TRY(table_.commit(std::move(expiry), now));
  } else if (const FileList plan = may_merge ? plan_merge(files, ages) : FileList(); !plan.empty()) {
    TRY(merge(plan, now));
  } else if (table_.has_only_expired_history(now)) {
    TRY(table_.commit({}, now));
  } else if (ages.now_ms - swept_ms_ >= upkeep_every_ms) {
    swept_ms_ = ages.now_ms;
    TRY(table_.sweep());
  } else {
    return false;
  }
  return true;
}

}  // namespace edgelog::lake
