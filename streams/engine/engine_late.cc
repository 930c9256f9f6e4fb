// The part of Engine that makes closed windows dirty.
#include <algorithm>

#include "streams/engine/engine.h"
#include "streams/query/reach.h"

namespace edgelog::streams {
namespace {

Range dirty_part_of(Range windows, const Ranges& dirty) {
  windows.from = dirty.first_from(windows.from).value_or(windows.to);
  return windows.empty() ? Range{} : windows;
}

}  // namespace

Status Engine::take_late_row(Arrival& arrival, Range reached) {
  const Event& event = arrival.event;
  arrival.late = true;
  if (dirty_.empty()) {
    begin_late_records();
    arrival.input.saved.late_from = event.offset;
  }
  const auto first = TAKE(mark_dirty(reached, evaluator_.site_changed_by(event), event.is_past));
  if (first <= reached.from) return Ok{};
  doubt_windows({reached.from, std::min(first, reached.to)}, event);
  arrival.fault =
      "too late: the log may have deleted records of its window, or the query read other topics then; keep the topic "
      "in a lake, or raise its retention.ms, or its min.compaction.lag.ms if it is compacted";
  return Ok{};
}

// With `empty`, windows run from the first record on, and that record may come late.
Status Engine::start_earlier(Millis window, bool is_past) {
  const Millis first = store_.empty_from();
  if (window >= first || first == end_of_time || windows_.count(window, first) > earlier_windows_max) return Ok{};
  store_.run_empty_from(window);
  if (window >= open_ || evaluator_.uses_previous()) return Ok{};
  if (!is_past)
    for (Input& input : inputs_) input.saved.late_from = -1;
  if (is_past && dirty_.empty()) begin_late_records();
  if (is_past) redo_ = hull_of(redo_, {window, first});
  TRY(mark_dirty({window, first}, "", is_past));
  return Ok{};
}

void Engine::begin_late_records() {
  for (Input& input : inputs_) input.saved.late_from = std::max(input.position, input.saved.offset);
}

void Engine::put_back(const Ranges& windows, const std::vector<std::int64_t>& late_from) {
  dirty_.add(windows);
  for (std::size_t i = 0; i < inputs_.size(); ++i)
    inputs_[i].saved.late_from = std::min(inputs_[i].saved.late_from, late_from[i]);
}

// Returns the first of the windows that can still be computed. For a single site, only the correction can tell that.
// It also judges the past, whose millions of records must not each become a dead letter.
Result<Millis> Engine::mark_dirty(Range windows, std::string_view site, bool is_past) {
  if (windows.to > kept_from_) {
    late_sites_.add(site, {windows.from, std::min(windows.to, open_)});
    late_causes_.add(is_past, site, {windows.from, std::min(windows.to, open_)});
  }
  if (windows.from < kept_from_ && !is_past) {
    const auto complete_from = TAKE(complete_from_());
    if (site.empty() || windows.from < complete_from - outage_max)
      windows.from = std::clamp(windows_.first_from(complete_from), windows.from, kept_from_);
  }
  dirty_.add({windows.from, std::min(windows.to, open_)});
  return windows.from;
}

Range Engine::recompute(Range times) {
  if (!windows_ || evaluator_.uses_previous() || times.empty()) return {};
  Range reached;
  for (const Source& source : query_.sources)
    reached = hull_of(
        reached, {windows_reached(query_, source, times.from).from, windows_reached(query_, source, times.to - 1).to});
  if (query_.start != no_time) reached.from = std::max(reached.from, windows_.first_containing(query_.start));
  recompute_windows(reached);
  return reached;
}

Range Engine::recompute_windows(Range windows) {
  if (query_.start != no_time) windows.from = std::max(windows.from, windows_.first_containing(query_.start));
  const Range closed{windows.from, std::min(windows.to, open_)};
  if (closed.empty()) return {};
  if (dirty_.empty()) begin_late_records();
  dirty_.add(closed);
  undo_ = hull_of(undo_, closed);
  return closed;
}

void Engine::read_again(std::size_t input, std::int64_t offset, Range windows) {
  std::deque<Need>& needs = inputs_[input].needs;
  if (windows.to > open_ && (needs.empty() || offset < needs.front().offset))
    needs.push_front({offset, windows.to, windows.to});
}

void Engine::narrow_redo(const Ranges& all_dirty) { redo_ = dirty_part_of(redo_, all_dirty); }

void Engine::narrow_undo(const Ranges& all_dirty) { undo_ = dirty_part_of(undo_, all_dirty); }

}  // namespace edgelog::streams
