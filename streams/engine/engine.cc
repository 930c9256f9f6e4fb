#include "streams/engine/engine.h"

#include <algorithm>

namespace edgelog::streams {
namespace {

// A window in the far future would stay open, and every restart would read the log from its first record.
constexpr Millis future_max = 24 * 3'600'000;

}  // namespace

Millis oldest_open(const std::vector<Checkpoint>& checkpoints, Windows windows) {
  Millis oldest = end_of_time;
  for (const Checkpoint& checkpoint : checkpoints)
    if (checkpoint.open != no_time) oldest = std::min(oldest, checkpoint.open);
  return windows && oldest != end_of_time ? windows.pane_of(oldest) : no_time;
}

Engine::Engine(Evaluator& evaluator, const std::vector<Checkpoint>& checkpoints, const std::string& directory,
               CompleteFrom complete_from)
    : evaluator_(evaluator),
      query_(evaluator.query()),
      windows_(query_.windows),
      complete_from_(std::move(complete_from)),
      store_(query_, directory),
      open_(oldest_open(checkpoints, windows_)),
      kept_from_(open_) {
  for (const Checkpoint& checkpoint : checkpoints) {
    inputs_.push_back({checkpoint, checkpoint.from});
    if (!windows_ || evaluator.uses_previous()) continue;
    for (const Range range : checkpoint.dirty.all())
      dirty_.add({windows_.pane_of(range.from), std::min(windows_.first_from(range.to), open_)});
  }
}

Result<Row> Engine::check(const Event& event, Millis now) {
  if (windows_ && event.timestamp < 0) return Error{Code::invalid, "the record has no timestamp"};
  if (windows_ && event.time > now + future_max)
    return Error{Code::invalid,
                 "the record's time is more than a day ahead; check the clocks of its producer and of this machine"};
  return evaluator_.decode(event);
}

Status Engine::take(std::size_t index, const Event& event, Millis now) {
  Input& input = inputs_[index];
  if (event.offset < input.position) return Ok{};
  input.position = event.offset + 1;
  // One clock that is ahead must not close the windows of everybody else.
  if (const Millis time = std::min(event.time, event.timestamp); time <= now) input.time = std::max(input.time, time);
  const bool fresh = event.offset >= input.saved.offset;
  if (fresh && windows_ && event.timestamp <= now + future_max)
    input.saved.timeline.add(event.offset, std::max<Millis>(event.timestamp, 0), windows_);
  if (event.time < query_.start) return Ok{};
  counts_.records += fresh;
  const auto row = check(event, now);
  if (!row) {
    if (fresh) evaluator_.reject(event, row.error().what);
    return Ok{};
  }
  if (windows_) return take_into_window(input, event, *row);
  return fresh ? evaluator_.run_record(event, *row) : Ok{};
}

Status Engine::take_into_window(Input& input, const Event& event, const Row& row) {
  Checkpoint& saved = input.saved;
  saved.newest = std::max(saved.newest, event.time);
  saved.ahead = std::max(saved.ahead, event.time - event.timestamp);
  Millis pane = windows_.pane_of(event.time);
  const bool late = event.offset >= saved.offset && pane - windows_.size + windows_.every < open_;
  if (evaluator_.uses_previous()) {
    if (event.time < saved.open && event.offset < saved.closed_at) return Ok{};  // S4
    pane = std::max(pane, open_);
  } else if (late) {
    const auto usable = mark_dirty(pane);
    if (!usable) return usable.error();
    if (!*usable) {
      evaluator_.reject(event,
                        "too late: the log may have deleted records of its window; raise the topic's retention.ms, or "
                        "its min.compaction.lag.ms if it is compacted");
      return Ok{};
    }
  }
  counts_.late += late;
  evaluator_.rejections().accepted();
  if (pane < kept_from_) return Ok{};
  if (pane >= open_) input.first_offsets.try_emplace(pane, event.offset);
  store_.add(pane, event.source, row);
  return make_room();
}

// False if none of the pane's windows can be computed any more.
Result<bool> Engine::mark_dirty(Millis pane) {
  Millis first = windows_.first_containing(pane);
  if (first < kept_from_) {
    const auto complete_from = complete_from_();
    if (!complete_from) return complete_from.error();
    first = std::clamp(windows_.first_from(*complete_from), first, kept_from_);
  }
  dirty_.add({first, std::min(pane + windows_.every, open_)});
  return first <= pane;
}

// Closed windows go first: their rows only save reading the log again.
Status Engine::make_room() {
  while (store_.crowded() && kept_from_ < open_)
    keep_from(std::min(store_.next_window(kept_from_) + windows_.every, open_));
  return store_.crowded() ? store_.spill() : Ok{};
}

void Engine::reach(std::size_t input, std::int64_t offset) {
  inputs_[input].position = std::max(position(input), offset);
}

void Engine::caught_up(std::size_t input, Millis time) { inputs_[input].time = std::max(inputs_[input].time, time); }

bool Engine::restoring() const {
  return std::any_of(inputs_.begin(), inputs_.end(),
                     [](const Input& input) { return input.position < input.saved.offset; });
}

Millis Engine::event_time() const {
  Millis time = end_of_time;
  for (const Input& input : inputs_) time = std::min(time, input.time);
  return time;
}

Result<bool> Engine::close_next() {
  if (!windows_ || restoring() || event_time() == no_time) return false;  // S2
  const Millis first_unfinished = windows_.first_containing(event_time() - query_.wait);
  TRY(skip_deleted_windows(first_unfinished));
  const Millis next = query_.empty && open_ != no_time ? open_ : store_.next_window(open_);
  if (next >= first_unfinished) {
    if (open_ != no_time || query_.empty) open_from(first_unfinished);
    return false;
  }
  TRY(evaluator_.run_window(store_, next));
  open_from(next + windows_.every);
  TRY(make_room());
  return true;
}

// After a long stop, retention may have emptied the oldest open windows. Their sensors were not silent.
Status Engine::skip_deleted_windows(Millis first_unfinished) {
  if (!query_.empty || open_ == no_time || open_ >= first_unfinished || std::exchange(past_deleted_, true)) return Ok{};
  const Millis until = std::min(first_unfinished, store_.next_window(open_));
  if (until == open_) return Ok{};
  const auto complete_from = complete_from_();
  if (!complete_from) return complete_from.error();
  open_from(std::min(until, windows_.first_from(*complete_from)));
  return Ok{};
}

Result<bool> Engine::correct_next() {
  while (const auto window = dirty_.first_from(kept_from_)) {
    ASSERT(*window < open_ && !restoring());  // S3
    dirty_.take({*window, *window + windows_.every});
    if (store_.next_window(*window) != *window) continue;
    TRY(evaluator_.run_window(store_, *window));
    return true;
  }
  return false;
}

void Engine::open_from(Millis window) {
  if (window <= open_) return;
  open_ = window;
  for (Input& input : inputs_) {
    input.saved.open = std::max(input.saved.open, window);
    input.saved.closed_at = std::max(input.saved.closed_at, input.position);
    input.first_offsets.erase(input.first_offsets.begin(), input.first_offsets.lower_bound(window));
  }
  keep_from(evaluator_.uses_previous() ? window : windows_.pane_of(window - query_.late));
}

void Engine::keep_from(Millis window) {
  kept_from_ = std::max(kept_from_, window);
  store_.drop_before(kept_from_);
}

Checkpoint Engine::checkpoint(std::size_t index) const {
  const Input& input = inputs_[index];
  Checkpoint checkpoint = input.saved;
  checkpoint.offset = std::max(checkpoint.offset, input.position);
  checkpoint.from = input.position;
  for (const auto& [pane, offset] : input.first_offsets) checkpoint.from = std::min(checkpoint.from, offset);  // S1
  checkpoint.dirty = dirty_;
  return checkpoint;
}

}  // namespace edgelog::streams
