#include "streams/engine/engine.h"

#include <fmt/format.h>

#include <algorithm>

#include "streams/query/reach.h"

namespace edgelog::streams {
namespace {

constexpr Millis timeline_future_max = 24 * 3'600'000;
// A restart reads a margin again. Reading this share more keeps the list of offsets short.
constexpr Millis needs_per_margin = 256;

Millis first_window_from(const Windows& windows, Millis start) {
  return start == no_time ? no_time : windows.first_containing(start);
}

// An open window that has early results also runs without rows, which may have been taken back.
Millis next_open_to_run(WindowStore& store, Millis from) {
  return std::min(store.next_to_run(from), store.written().next_from(from));
}

}  // namespace

Millis oldest_open(const std::vector<Checkpoint>& checkpoints, const Windows& windows) {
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
      looks_back_(looks_back(query_)),
      complete_from_(std::move(complete_from)),
      store_(query_, directory),
      open_(oldest_open(checkpoints, windows_)) {
  for (const Checkpoint& checkpoint : checkpoints) {
    partial_ = std::max(partial_, checkpoint.partial);
    redo_ = hull_of(redo_, {checkpoint.redo_from, checkpoint.redo_to});
    undo_ = hull_of(undo_, {checkpoint.undo_from, checkpoint.undo_to});
    erased_until_ = std::max(erased_until_, checkpoint.erased_until);
  }
  if (windows_ && erased_until_ > open_) with_erased_.emplace(query_, directory);
  // An empty store has nothing to read or to keep, so this cannot fail.
  if (windows_) static_cast<void>(keep_from(std::max({open_, partial_, first_window_from(windows_, query_.start)})));
  Millis first = end_of_time;
  for (const Checkpoint& checkpoint : checkpoints) {
    inputs_.push_back({checkpoint, checkpoint.from});
    done_ = std::max(done_, checkpoint.done);
    if (checkpoint.first != no_time) first = std::min(first, checkpoint.first);
    if (!windows_ || evaluator.uses_previous()) continue;
    for (const Range range : checkpoint.dirty.all())
      dirty_.add({windows_.pane_of(range.from), std::min(windows_.first_from(range.to), open_)});
  }
  if (query_.empty && open_ != no_time) store_.run_empty_from(first == end_of_time ? open_ : windows_.pane_of(first));
}

void Engine::read_in_passes(Backlog& backlog) {
  backlog_ = &backlog;
  backlog.begin_pass();
}

Status Engine::take_written(const Output& result) {
  if (result.time >= open_) store_.written().add(result);
  return store_.relieve();
}

Status Engine::take(std::size_t index, const Event& event, Millis now) {
  Input& input = inputs_[index];
  if (event.offset < input.position) return Ok{};
  input.position = event.offset + 1;
  const bool fresh = event.offset >= input.saved.offset, after_origin = event.offset >= input.saved.origin;
  // One clock that is ahead must not close the windows of everybody else.
  if (const Millis time = std::min(event.time, event.timestamp);
      time <= now && after_origin && event.time_fault == nullptr)
    input.time = std::max(input.time, time);
  if (fresh && windows_ && event.timestamp <= now + timeline_future_max)
    input.saved.timeline.add(event.offset, std::max<Millis>(event.timestamp, 0), windows_);
  Arrival arrival{input, event, fresh, after_origin && event.time >= query_.start};
  if (fresh && after_origin && windows_ && event.time < query_.start) note_before_start(input.saved, event);
  if (!arrival.started && !looks_back_) return Ok{};
  arrival.fault = evaluator_.time_fault(event, now);
  if (arrival.fault.empty())
    TRY(evaluator_.decode_for_all(event, arrival.started, arrival.fault, [&](const StoredRow& row) -> Status {
      if (windows_) return take_row(arrival, row);
      return fresh ? evaluator_.run_record(event, row.row) : Ok{};
    }));
  if (arrival.started && fresh) {
    ++counts_.records;
    if (!arrival.fault.empty()) evaluator_.reject(event, arrival.fault);
  }
  if (!windows_) return Ok{};
  if (arrival.fault.empty()) {
    counts_.late += arrival.late;
    evaluator_.rejections().accepted();
  }
  TRY(make_room());
  return input.held_at != end_of_time || !fresh ? limit_backlog() : Ok{};
}

Status Engine::restore(std::size_t index, const Event& event, Millis now) {
  Input& input = inputs_[index];
  Arrival arrival{input, event, false, event.offset >= input.saved.origin && event.time >= query_.start};
  if (!evaluator_.time_fault(event, now).empty()) return Ok{};
  TRY(evaluator_.decode_for_all(event, arrival.started, arrival.fault,
                                [&](const StoredRow& row) { return take_row(arrival, row); }));
  if (!input.needs.empty()) input.needs.back().offset = 0;  // S1: the next start goes to the lake again.
  return make_room();
}

// Records in time order close their windows as they come, and pausing a partition is enough for those.
Status Engine::limit_backlog() {
  if (backlog_ == nullptr || !store_.half_full()) return Ok{};
  while (kept_from_ < open_ && store_.half_full()) TRY(drop_oldest_closed());
  if (store_.half_full()) backlog_->halve(store_.next_with_rows(open_));
  return Ok{};
}

Millis Engine::lacks_rows_from() const {
  if (backlog_ == nullptr) return end_of_time;
  return backlog_->is_over() ? no_time : backlog_->left_out_from();
}

void Engine::doubt_windows(Range windows, const Event& late, const char* why) {
  std::vector<Doubt>& doubts = evaluator_.outbox().doubts;
  const std::string_view site = evaluator_.site_changed_by(late);
  if (doubts.empty() || doubts.back().times != windows || doubts.back().site != site)
    doubts.push_back({windows, std::string(site), why});
}

// Edits::follow_predecessor() marks a query that continues the results of another name.
void Engine::note_before_start(const Checkpoint& saved, const Event& event) {
  if (event.offset < saved.closed_at) return;  // the earlier name has counted it
  ++counts_.late;
  if (saved.frozen != query_.start) return;
  const std::string remedy =
      "; to compute the past again, remove `start`, and give the query a new name and a new topic in `to`";
  evaluator_.reject(event, "too late: its window is before `start`, and was computed under an earlier name" + remedy);
  if (event.time >= 0) doubt_windows({windows_.first_containing(event.time), windows_.next(event.time)}, event);
  complaint_ = fmt::format(
      "the results of the query's earlier name lack late records from before `start` ({} so far, in topic {}){}; to "
      "accept the loss, reload the service",
      ++before_start_, dead_letter_topic, remedy);
}

Status Engine::take_row(Arrival& arrival, const StoredRow& row) {
  const Event& event = arrival.event;
  Checkpoint& saved = arrival.input.saved;
  saved.newest = std::max(saved.newest, event.time);
  saved.ahead = std::max(saved.ahead, event.time - event.timestamp);
  if (query_.empty && arrival.fresh && arrival.started)
    TRY(start_earlier(windows_.first_containing(event.time), event.is_past));
  const Millis pane = windows_.pane_of(event.time);
  note_cause(saved, event, pane);
  if (evaluator_.uses_previous()) return take_row_once(arrival, row);
  const Range reached = windows_reached(query_, query_.sources[row.source], event.time);
  if (arrival.fresh && reached.from < open_) TRY(take_late_row(arrival, reached));
  return keep_row(arrival, row, pane, reached);
}

// A window that closes for the first time is news unless the past alone has given it rows.
void Engine::note_cause(Checkpoint& saved, const Event& event, Millis pane) {
  if (saved.past_from < 0 && event.is_past) {
    saved.past_from = event.offset;
    saved.past_arrived = event.timestamp;
  }
  if (saved.past_from < 0 || event.offset < saved.past_from) saved.oldest = std::min(saved.oldest, event.time);
  if (pane < open_ || (!event.is_past && std::exchange(news_pane_, pane) == pane)) return;
  open_causes_.add(event.is_past, "", {windows_.first_containing(pane), windows_.next(pane)});
}

// With previous(), no window is computed twice.
Status Engine::take_row_once(Arrival& arrival, const StoredRow& row) {
  const Event& event = arrival.event;
  if (event.time < arrival.input.saved.open && event.offset < arrival.input.saved.closed_at) return Ok{};  // S4
  if (event.time < open_ && row.revision) {
    doubt_windows({windows_.pane_of(event.time), windows_.next(open_)}, event);
    complaint_ = arrival.fault =
        "another query has corrected a window that previous() has counted already; compute totals from the original "
        "records, or use a long window with `early`";
    return Ok{};
  }
  arrival.late = arrival.fresh && event.time < open_;
  if (arrival.late)
    doubt_windows(
        {windows_.pane_of(event.time), windows_.next(open_)}, event,
        "previous() computes no window again, so late records of the earlier ones count in the last; a query with "
        "`last` or `early` in its place corrects its past");
  const Millis pane = std::max(windows_.pane_of(event.time), open_);
  return keep_row(arrival, row, pane, {pane, windows_.next(pane)});
}

Status Engine::keep_row(Arrival& arrival, const StoredRow& row, Millis pane, Range reached) {
  if (reached.to <= kept_from_) return Ok{};
  // A restart looks for a counter's earlier readings by their time, and does without those that have expired.
  const Millis until = query_.sources[row.source].silence > 0 ? windows_.next(pane) : reached.to;
  std::deque<Need>& needs = arrival.input.needs;
  if (until > open_ && (needs.empty() || until > needs.back().until)) {
    const Source& source = query_.sources[row.source];
    if (needs.empty() || until - needs.back().first_until > (source.before + source.last) / needs_per_margin)
      needs.push_back({arrival.event.offset, until});
    needs.back().until = until;
  }
  if (backlog_ != nullptr && !backlog_->keeps(reached.from)) return Ok{};
  has_new_rows_ = true;
  if (with_erased_) TRY(keep_with_erased(row, reached, arrival.started));
  return store_.add(pane, row, arrival.started);
}

Status Engine::drop_oldest_closed() {
  return keep_from(std::min(windows_.next(store_.next_with_rows(kept_from_)), open_));
}

// Closed windows go first: their rows only save reading the log again. With a margin that reading is long, so they stay
// while the scratch files have room.
Status Engine::make_room() {
  while (kept_from_ < open_ && store_.half_full_in_memory()) TRY(drop_oldest_closed());
  if (!store_.crowded()) return Ok{};
  const bool worth_keeping = looks_back_ && store_.scratch_bytes() < query_.scratch / 4;
  while (!worth_keeping && store_.crowded() && kept_from_ < open_) TRY(drop_oldest_closed());
  return store_.relieve();
}

void Engine::reach(std::size_t input, std::int64_t offset) {
  inputs_[input].position = std::max(position(input), offset);
}

void Engine::caught_up(std::size_t index, Millis time) {
  Input& input = inputs_[index];
  input.caught_up = std::max(input.caught_up, time);
  input.time = std::max(input.time, time);
}

bool Engine::restoring() const {
  return std::any_of(inputs_.begin(), inputs_.end(),
                     [](const Input& input) { return input.position < input.saved.offset; });
}

Millis Engine::event_time() const {
  Millis slowest = end_of_time;
  for (std::size_t i = 0; i < inputs_.size(); ++i) slowest = std::min({slowest, time(i), inputs_[i].held_at});
  return slowest;
}

// A pause discards prefetched records, so a partition may run two windows ahead while there is room.
Millis Engine::read_until() const {
  const Millis delay = query_.wait + query_.after;
  if (!store_.half_full()) return event_time() + delay + 2 * windows_.size;
  return windows_.end_of(windows_.first_containing(event_time() - delay)) + delay;
}

std::vector<bool> Engine::wanted_inputs() const {
  std::vector<bool> wanted(inputs_.size(), true);
  if (!windows_ || !store_.piling_up()) return wanted;
  const bool restores = restoring();
  const Millis until = read_until();
  for (std::size_t i = 0; i < inputs_.size(); ++i)
    wanted[i] = restores ? position(i) < inputs_[i].saved.offset : time(i) < until;  // S11
  return wanted;
}

Millis Engine::done() const { return std::max(done_, windows_ ? open_ : event_time()); }

Result<bool> Engine::close_next() {
  if (!windows_ || restoring() || event_time() == no_time || lacks_rows_from() == no_time) return false;  // S2
  const Millis first_running = windows_.first_containing(event_time() - query_.wait - query_.after);
  const Millis first_unfinished = std::min(first_running, lacks_rows_from());  // S10
  TRY(skip_deleted_windows(first_unfinished));
  if (query_.empty && open_ == no_time)
    store_.run_empty_from(std::min(store_.next_with_rows(no_time), windows_.first_containing(event_time())));
  const Millis next = next_open_to_run(store_, std::max(open_, partial_));  // S16
  if (next >= first_unfinished) {
    if (open_ != no_time || query_.empty) TRY(open_from(first_unfinished));
    done_ = std::max(done_, first_unfinished);
    if (backlog_ != nullptr) backlog_->reach(first_running);
    return false;
  }

  const std::size_t first = evaluator_.outbox().results.size();
  TRY(evaluator_.run_window(store_, next));
  open_causes_.mark(evaluator_.outbox().results, first, next);
  TRY(mute_spared_alarms(first, next, end_of_time));
  TRY(open_from(windows_.next(next)));
  TRY(make_room());
  return true;
}

// After a long stop, retention may have emptied the oldest open windows. Their sensors were not silent.
Status Engine::skip_deleted_windows(Millis first_unfinished) {
  if (!query_.empty || open_ == no_time || open_ >= first_unfinished || std::exchange(past_deleted_, true)) return Ok{};
  const Millis until = std::min(first_unfinished, store_.next_with_rows(open_));
  if (until == open_) return Ok{};
  const auto complete_from = TAKE(complete_from_());
  return open_from(std::min(until, windows_.first_from(complete_from)));
}

Result<bool> Engine::correct_next() {
  if (lacks_rows_from() == no_time) return false;
  while (const auto window = dirty_.first_from(kept_from_)) {
    ASSERT(*window < open_ && !restoring());  // S3
    const Millis next = store_.next_to_run(*window);
    dirty_.take({*window, next == *window ? windows_.next(next) : next});
    if (next != *window) continue;
    KeyFilter only;
    if (evaluator_.locality() != Locality::fleet && !evaluator_.may_start_window(store_, *window))
      only = [&](std::string_view key) { return late_sites_.concerns(key, *window); };
    const std::size_t first = evaluator_.outbox().results.size();
    TRY(evaluator_.correct_window(store_, *window, only));
    late_causes_.mark(evaluator_.outbox().results, first, *window);
    TRY(make_room());
    return true;
  }
  late_sites_ = {};
  late_causes_ = {};
  return false;
}

Result<bool> Engine::preview_next() {
  if (restoring() || lacks_rows_from() != end_of_time || event_time() == no_time) return false;  // S2
  if (next_preview_ == end_of_time) {
    const Millis newest = windows_.pane_of(event_time());
    const bool grows_with_time = query_.sql.find("until_ms") != std::string::npos;
    if (!std::exchange(has_new_rows_, false) && newest == previewed_until_ && !grows_with_time) return false;
    previewed_until_ = newest;
    next_preview_ = no_time;
  }
  const Millis window = next_open_to_run(store_, std::max({next_preview_, open_, partial_}));
  next_preview_ = window > previewed_until_ ? end_of_time : windows_.next(window);
  are_previews_muted_ &= window <= previewed_until_;
  if (window > previewed_until_) return false;
  Millis known_until = no_time;
  for (const Input& input : inputs_) known_until = std::max(known_until, input.time + 1);
  const std::size_t first = evaluator_.outbox().results.size();
  known_until = std::min(known_until, end_of_time - 1);
  TRY(evaluator_.run_early(store_, window, known_until));
  open_causes_.mark(evaluator_.outbox().results, first, window);
  for (Output& result : std::span(evaluator_.outbox().results).subspan(first)) result.again |= are_previews_muted_;
  TRY(mute_spared_alarms(first, window, known_until));
  TRY(make_room());
  return true;
}

Status Engine::open_from(Millis window) {
  if (window <= open_) return Ok{};
  open_ = window;
  if (open_ >= erased_until_) with_erased_.reset();
  if (with_erased_) TRY(with_erased_->drop_before(window));
  open_causes_.past.take({no_time, window});
  open_causes_.news.of_all.take({no_time, window});
  for (Input& input : inputs_) {
    input.saved.open = std::max(input.saved.open, window);
    input.saved.closed_at = std::max(input.saved.closed_at, input.position);
    while (!input.needs.empty() && input.needs.front().until <= window) input.needs.pop_front();
  }
  if (evaluator_.uses_previous()) return keep_from(window);
  return keep_from(std::max(windows_.pane_of(window - query_.late), std::min(window, erased_until_)));
}

Status Engine::keep_from(Millis window) {
  kept_from_ = std::max(kept_from_, window);
  return store_.drop_before(kept_from_);
}

Checkpoint Engine::checkpoint(std::size_t index) const {
  const Input& input = inputs_[index];
  Checkpoint checkpoint = input.saved;
  checkpoint.offset = std::max(checkpoint.offset, input.position);
  checkpoint.from = input.needs.empty() ? input.position : input.needs.front().offset;  // S1
  checkpoint.dirty = dirty_;
  checkpoint.redo_from = redo_.from;
  checkpoint.redo_to = redo_.to;
  checkpoint.undo_from = undo_.from;
  checkpoint.undo_to = undo_.to;
  checkpoint.erased_until = erased_until_ > open_ ? erased_until_ : no_time;
  checkpoint.first = store_.empty_from() == end_of_time ? no_time : store_.empty_from();
  return checkpoint;
}

}  // namespace edgelog::streams
