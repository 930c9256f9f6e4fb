#include "streams/kafka/lake_start.h"

#include <algorithm>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "streams/query/calendars.h"
#include "streams/query/reach.h"

namespace edgelog::streams {
namespace {

// How far a trusted device's time can be ahead of its record's timestamp, with room to spare.
constexpr Millis device_lead_max = 600'000;

// The task does not see the records before the checkpoint's offset, so they may have any time.
void assume_any_times(Checkpoint& checkpoint, Millis now) {
  checkpoint.timeline.stretches = {{checkpoint.offset, now, now}};
  checkpoint.newest = std::max(checkpoint.newest, now);
  checkpoint.ahead = std::max(checkpoint.ahead, device_lead_max);
  checkpoint.oldest = no_time;
}

bool has_first_window(const Query& query, const Checkpoint& checkpoint) {
  return query.start != no_time || checkpoint.open != no_time;
}

bool has_missed_windows(const Query& query, const Checkpoint& checkpoint, std::int64_t log_start, bool begins_there) {
  return checkpoint.offset < log_start || (begins_there && has_first_window(query, checkpoint));
}

}  // namespace

// The topics whose log begins too late for a checkpoint; with `all`, each one that has lost any records.
std::vector<std::string> LakeStart::short_topics(const Checkpoints& checkpoints, const Positions& first,
                                                 bool all) const {
  std::vector<std::string> topics;
  for (std::size_t i = 0; i < checkpoints.size(); ++i) {
    const Place& place = task_.inputs[i];
    const bool has_lost = first.at(place) > 0 || undone_.moved_in_lake_until(place.topic) != no_time;
    const bool is_short = has_lost && (checkpoints[i].from <= first.at(place) || all);
    if (is_short && std::ranges::count(topics, place.topic) == 0) topics.push_back(place.topic);
  }
  return topics;
}

// For a partition that has deleted nothing, and is needed from its start.
LakeStart::Need LakeStart::need_after_move(const std::string& topic, const Checkpoint& checkpoint,
                                           bool begins_there) const {
  const Millis until = undone_.moved_in_lake_until(topic);
  if (until == no_time) return Need::nothing;
  if (begins_there && !has_first_window(query_, checkpoint)) return Need::first_window;
  const Millis window =
      std::max(checkpoint.open, query_.start == no_time ? no_time : query_.windows.first_containing(query_.start));
  if (window == no_time) return Need::nothing;
  if (window < until + device_lead_max) return begins_there ? Need::closed_windows : Need::open_windows;
  return needed_from(query_, topic, window) < until + device_lead_max ? Need::margins : Need::nothing;
}

LakeStart::Need LakeStart::need_of(const Checkpoints& checkpoints, const Positions& first, bool has_offsets) const {
  Need need = Need::nothing;
  for (std::size_t i = 0; i < checkpoints.size(); ++i) {
    const Checkpoint& checkpoint = checkpoints[i];
    const Place& place = task_.inputs[i];
    const std::int64_t start = first.at(place);
    if (checkpoint.from > start) continue;
    const bool begins_there = !has_offsets && !undone_.starts_latest() && checkpoint.offset == start;
    if (start == 0) {
      need = std::max(need, need_after_move(place.topic, checkpoint, begins_there));
      continue;
    }
    if (has_missed_windows(query_, checkpoint, start, begins_there)) return Need::closed_windows;
    if (margin_before(query_, place.topic) + query_.silence > day_ms) need = std::max(need, Need::margins);
    if (checkpoint.from < start) need = std::max(need, Need::open_windows);
    if (begins_there) need = std::max(need, Need::first_window);
  }
  return need;
}

Millis LakeStart::running_window() const {
  return query_.windows.first_containing(io::wall_now().value() - query_.wait - query_.after);
}

// Windows that join several topics need them all.
Status LakeStart::open_tables(const std::vector<std::string>& topics, Millis window) {
  for (const std::string& topic : topics)
    if (undone_.moved_in_lake_until(topic) != no_time) TRY(lake_.check_has_followed(topic));
  auto tables = TAKE(lake_.open(topics, window, Lake::Prefer::log));
  tables_ = std::move(tables);
  if (tables_ && !std::ranges::all_of(topics, [&](const std::string& topic) { return tables_->has(topic); }))
    tables_.reset();
  return Ok{};
}

Status LakeStart::plan(Checkpoints& checkpoints, const Positions& first, bool has_offsets, Outbox& outbox) {
  const Need need = need_of(checkpoints, first, has_offsets);
  if (need != Need::nothing) TRY(use_lake(checkpoints, first, has_offsets, need));
  withhold_moved(checkpoints, has_offsets && need <= Need::margins, outbox);
  return Ok{};
}

// A query that has run in the former cluster would replace its results from there by partial ones.
void LakeStart::withhold_moved(Checkpoints& checkpoints, bool needs_no_lake, Outbox& outbox) const {
  Millis until = no_time;
  for (const auto& [topic, moved] : undone_.moves()) {
    const bool is_whole = moved.is_in_lake && (needs_no_lake || (tables_ && tables_->has(topic)));
    if (!is_whole && std::ranges::contains(moved.queries, query_.name)) until = std::max(until, moved.until_ms);
  }
  if (until == no_time || until <= query_.start) return;
  const Range cut{query_.windows.first_containing(until - 1), query_.windows.first_from(until)};
  if (cut.to <= std::max(oldest_open(checkpoints, query_.windows), checkpoints.front().partial)) return;
  for (Checkpoint& checkpoint : checkpoints) {
    checkpoint.open = std::max(checkpoint.open, cut.from);
    checkpoint.partial = std::max(checkpoint.partial, cut.to);
  }
  outbox.doubts.push_back(
      {cut, "", "a part of their records has stayed in the former cluster, so they get no further result"});
}

Status LakeStart::use_lake(Checkpoints& checkpoints, const Positions& first, bool has_offsets, Need need) {
  const std::vector<std::string> topics = short_topics(checkpoints, first, need >= Need::first_window);
  first_open_ = oldest_open(checkpoints, query_.windows);
  if (first_open_ == no_time && need <= Need::open_windows)
    first_open_ = query_.windows.first_containing(std::ranges::min(checkpoints, {}, &Checkpoint::oldest).oldest);
  if (const Status opened = open_tables(topics, need >= Need::first_window ? no_time : first_open_); !opened) {
    if (need != Need::margins) return opened;
    LOG(warning, "{}: {}; looking back only as far as the log reaches", task_.name(), opened.error().what);
  }
  if (!tables_) return Ok{};
  if (need == Need::first_window) TRY(begin_with_whole_window(checkpoints, topics));
  if (need == Need::closed_windows) TRY(leave_to_corrector(checkpoints, topics, has_offsets));
  if (need != Need::margins) withhold_incomplete(checkpoints, topics);
  for (std::size_t i = 0; i < checkpoints.size(); ++i) {
    checkpoints[i].from = std::max(checkpoints[i].from, tables_->cut(task_.inputs[i]));
    checkpoints[i].offset = std::max(checkpoints[i].offset, checkpoints[i].from);
  }
  return Ok{};
}

// Older records of the log are then late ones, and their corrections read the lake too.
Status LakeStart::begin_with_whole_window(Checkpoints& checkpoints, const std::vector<std::string>& topics) {
  first_open_ = running_window();
  Millis moved = 0;  // The windows that end later may have been open at the move.
  for (const auto& [topic, each] : undone_.moves())
    moved = std::max(moved, each.until_ms - 1 - query_.wait - query_.after);
  for (const std::string& topic : topics) {
    const auto since = TAKE(lake_.log_complete_from(topic));
    first_open_ = std::min(first_open_, query_.windows.first_containing(since > 0 ? since : moved));
  }
  for (Checkpoint& checkpoint : checkpoints) {
    checkpoint.origin = 0;
    checkpoint.open = first_open_;
    assume_any_times(checkpoint, io::wall_now().value());
  }
  return Ok{};
}

// The task jumps to the present. The windows that it passes are computed anew, and those that had closed before are
// corrected for the records that it has skipped.
Status LakeStart::leave_to_corrector(Checkpoints& checkpoints, const std::vector<std::string>& topics,
                                     bool has_offsets) {
  const Windows& windows = query_.windows;
  const Millis was_open = first_open_, began = checkpoints.front().began;
  Millis earliest = std::max<Millis>(query_.start, 0);
  for (const std::string& topic : topics) earliest = std::max(earliest, tables_->lacks_until(topic, began));
  earliest = windows.first_containing(earliest);
  first_open_ = std::max(was_open, running_window());
  const Range redo{was_open == no_time ? earliest : was_open, first_open_};
  const Millis first_with_rows = windows.first_containing(std::min(tables_->oldest(), first_open_));
  const auto ends = offsets_from(reader_, task_.inputs, end_of_time);
  const auto needed = offsets_needed(reader_, query_, task_.inputs, first_open_, device_lead_max);
  TRY(ends);
  TRY(needed);
  for (std::size_t i = 0; i < checkpoints.size(); ++i) {
    Checkpoint& checkpoint = checkpoints[i];
    const std::int64_t end = ends->at(task_.inputs[i]);
    if (checkpoint.dirty.empty()) checkpoint.late_from = has_offsets ? checkpoint.offset : end;
    if (has_offsets) checkpoint.dirty.add({std::max(earliest, checkpoint.frozen), redo.from});
    if (!has_offsets) checkpoint.origin = 0;
    checkpoint.dirty.add(redo);
    const Range all = hull_of({checkpoint.redo_from, checkpoint.redo_to}, redo);
    checkpoint.redo_from = all.from;
    checkpoint.redo_to = all.to;
    if (query_.empty && checkpoint.first == no_time)
      checkpoint.first = std::max({earliest, first_with_rows, first_open_ - earlier_windows_max * windows.every});
    checkpoint.open = first_open_;
    checkpoint.offset = checkpoint.closed_at = end;
    checkpoint.from = std::min(end, needed->at(task_.inputs[i]));
    assume_any_times(checkpoint, io::wall_now().value());
  }
  return Ok{};
}

void LakeStart::withhold_incomplete(Checkpoints& checkpoints, const std::vector<std::string>& topics) const {
  Millis partial = no_time;
  for (const std::string& topic : topics)
    partial = std::max(partial, query_.windows.first_from(tables_->lacks_until(topic, checkpoints.front().began)));
  const Ranges holes = tables_->windows_with_holes();
  if (!holes.empty())
    partial = std::max(partial, std::min(holes.all().back().to, query_.windows.next(io::wall_now().value())));
  if (partial <= std::max<Millis>(first_open_, 0)) return;
  for (Checkpoint& checkpoint : checkpoints) checkpoint.partial = std::max(checkpoint.partial, partial);
}

Result<std::unique_ptr<LakePass>> LakeStart::restore(Engine& engine, PastChanges& changes,
                                                     const std::atomic<bool>& stop) {
  if (!tables_) return std::unique_ptr<LakePass>();
  LOG(info, "{}: the log has deleted records that it needs; reading them from the lake", task_.name());
  const Millis now = io::wall_now().value();
  const auto take = [&](const Event& event) -> Status {
    const std::string& topic = query_.sources[event.source].topic;
    const auto found = std::ranges::find_if(
        task_.inputs, [&](const Place& place) { return place.partition == event.partition && place.topic == topic; });
    if (found == task_.inputs.end()) return Ok{};
    const auto input = static_cast<std::size_t>(found - task_.inputs.begin());
    return changes.counts(input, event) ? engine.restore(input, changes.booked(input, event), now) : Ok{};
  };
  tables_->start({first_open_, now + day_ms});
  for (Result<bool> more = true; !more || *more; more = tables_->step(take)) {
    TRY(more);
    if (stop) return Error{Code::closed, "stopped"};
  }
  return std::move(tables_);
}

}  // namespace edgelog::streams
