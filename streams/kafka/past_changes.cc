#include "streams/kafka/past_changes.h"

#include <algorithm>

#include "common/io/loop.h"
#include "common/meter/intervals.h"
#include "common/text/iso8601.h"

namespace edgelog::streams {
namespace {

constexpr Duration command_wait_max = seconds(600);

Range until_now(Millis from) { return {from, std::max(from, io::wall_now().value()) + 1}; }

bool has_time_field(const Query& query, const std::string& topic) {
  return std::ranges::any_of(query.sources,
                             [&](const Source& source) { return source.topic == topic && !source.time.name.empty(); });
}

// For Checkpoint::tables. A topic that does not fit is obeyed all the same; only `edgelog erase` does not wait for it.
std::string table_topics(const Query& query) {
  constexpr std::size_t bytes_max = 300;
  std::string names;
  for (const TableSpec& table : query.tables)
    if (names.size() + table.topic.size() < bytes_max) names.append(table.topic).append(",");
  return names;
}

}  // namespace

// An alarm is about the present, and previous() could not take an import back.
PastChanges::PastChanges(const Assignment& task, UndoneList& list, bool uses_previous,
                         const std::vector<Checkpoint>& checkpoints, bool is_new, const std::atomic<bool>& stop)
    : task_(task),
      query_(task.query),
      list_(list),
      stop_(stop),
      uses_previous_(uses_previous),
      wants_imports_(task.query.alarm.empty() && !uses_previous) {
  for (const Place& place : task.inputs) erased_.push_back(&list.erased_in(place));
  for (const Checkpoint& checkpoint : checkpoints) {
    counted_from_.push_back(checkpoint.imports_from);
    taken_ = std::max(taken_, checkpoint.undone);
    obeyed_ = std::max(obeyed_, checkpoint.obeyed);
    stale_ = hull_of(stale_, {checkpoint.stale_from, checkpoint.stale_to});
    stale_at_ = std::max(stale_at_, checkpoint.stale_at);
    joined_until_ = std::max(joined_until_, checkpoint.joined_until);
  }
  if (is_new) taken_ = obeyed_ = list.position();
  if (is_working()) recent_until_ = io::boottime_now() + command_wait_max;
}

void PastChanges::give_replacements_to(Evaluator& evaluator) const {
  evaluator.use_replacements([this](const Source& source, std::string_view key, std::size_t field) {
    return list_.replacements_before(taken_, {std::string(key), source.topic, source.declared[field].name});
  });
}

bool PastChanges::is_recent() const { return io::boottime_now() < recent_until_; }

void PastChanges::note_stale(Range times) {
  if (times.empty()) return;
  stale_ = hull_of(stale_, {std::max<Millis>(times.from, 0), times.to});
  stale_at_ = list_.position();
}

// The correction notes again each window that it cannot compute.
void PastChanges::note_recomputed(Range windows, Earlier earlier) {
  if ((earlier == Earlier::none || windows.from <= stale_.from) && windows.to >= stale_.to) stale_ = {};
  if (joined_until_ == no_time || windows.to < joined_until_) return;
  joined_until_ = std::min(joined_until_, windows.from);
  if (earlier == Earlier::fixed) note_stale({0, joined_until_});
  if (earlier != Earlier::computable) joined_until_ = no_time;
}

void PastChanges::withdraw(Engine& engine, Range times) {
  if (times.empty() || !text::is_calendar_time(times.from) || !text::is_calendar_time(times.to)) return;
  if (uses_previous_) {
    needs_restart_ |= static_cast<bool>(query_.windows);
    if (!query_.windows || times.from < engine.open()) note_stale(until_now(times.from));
    return;
  }
  if (query_.silence > 0 && times.from > 0) times.from = meter::booked_at(times.from);
  const Range windows = engine.recompute(times);
  engine.spare_alarms(windows, io::wall_now().value());
  needs_restart_ |= engine.has_rows_of(windows);
  if (query_.early > 0) note_stale({std::max(windows.from, engine.open()), std::min(windows.to, engine.partial())});
}

// A query without windows passes imports on, so the import's own topic may lie anywhere before this query.
void PastChanges::take_period(Engine& engine, const UndoneList::Change& change) {
  const bool reads_topic = std::ranges::count(query_.sources, change.topic, &Source::topic) > 0;
  if (change.kind == UndoneList::Change::Kind::import) {
    if (wants_imports_ && (reads_topic || task_.environment.links()->passes_records_to(query_.name, change.topic)))
      withdraw(engine, change.times);
  } else if (reads_topic) {
    const bool has_other_times =
        change.kind == UndoneList::Change::Kind::erasure && has_time_field(query_, change.topic);
    withdraw(engine, has_other_times ? until_now(0) : change.times);
  }
}

// Only a record itself tells at which time this query has counted it. `edgelog erase` finds the results of a query
// without windows by that time, which it cannot know if a field gives it.
Status PastChanges::take_places(Engine& engine, UndoneList::Change& change) {
  const bool leaves_results = !query_.windows && !uses_previous_;
  if (leaves_results && !has_time_field(query_, change.topic)) return Ok{};
  std::erase_if(change.places, [&](const auto& each) { return !std::ranges::binary_search(task_.inputs, each.first); });
  const auto take_time = [&](Millis time) {
    if (leaves_results) note_stale({time, time + 1});
    withdraw(engine, {time, time + 1});
  };
  const auto take = [&](const Place& place, const Event& event) -> Status {
    const auto input = static_cast<std::size_t>(std::ranges::lower_bound(task_.inputs, place) - task_.inputs.begin());
    if (event.time_fault == nullptr && (event.import.empty() || admits_import(input, event))) take_time(event.time);
    return Ok{};
  };
  const auto missing = TAKE(fetch_places(task_, std::move(change.places), take, stop_));
  for (const auto& [place, records] : missing)
    for (const auto& [offset, timestamp] : records) take_time(std::clamp<Millis>(timestamp, 0, end_of_time));
  return Ok{};
}

Status PastChanges::take_entry(Engine& engine, UndoneList::Change& change) {
  if (change.places.empty()) {
    take_period(engine, change);
    return Ok{};
  }
  needs_restart_ |= uses_previous_ && change.topic == query_.to;
  // Nothing tells which results have joined a table's row. The whole past is only computed again after a preview.
  if (std::ranges::count(query_.tables, change.topic, &TableSpec::topic) > 0 ||
      change.topic == ops::tables_topic_of(query_.name)) {
    needs_restart_ = true;
    if (query_.windows && !uses_previous_)
      joined_until_ = engine.open();
    else
      note_stale(until_now(0));
  }
  return take_places(engine, change);
}

Result<bool> PastChanges::take_entries(Engine& engine) {
  // A list that was restored or copied has other offsets.
  if (list_.take_replaced() || list_.position() < taken_) taken_ = obeyed_ = 0;
  for (UndoneList::Change& change : list_.take_changes()) {
    if (change.entry < taken_) continue;
    TRY(take_entry(engine, change));
    recent_until_ = io::boottime_now() + command_wait_max;
  }
  taken_ = list_.position();
  return needs_restart_;
}

void PastChanges::stamp(Checkpoint& checkpoint) const {
  checkpoint.undone = taken_;
  checkpoint.obeyed = obeyed_;
  checkpoint.stale_from = stale_.from;
  checkpoint.stale_to = stale_.to;
  checkpoint.stale_at = stale_at_;
  checkpoint.joined_until = joined_until_;
  checkpoint.tables = table_topics(query_);
}

}  // namespace edgelog::streams
