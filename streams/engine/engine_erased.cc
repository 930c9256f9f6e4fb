// The part of Engine that keeps an erasure from raising an alarm. A door whose badge was erased looks as if it had been
// opened without one, and only a second run, with the erased records, tells it from a door that really was.
// The engine does that for open windows. It leaves closed ones to a Correction, by dropping their rows.
#include <algorithm>

#include "streams/engine/engine.h"
#include "streams/query/reach.h"

namespace edgelog::streams {

// `last` and a counter look back for weeks, and no erased record may be used for that long.
void Engine::spare_alarms(Range windows, Millis now) {
  if (query_.alarm.empty() || windows.empty()) return;
  Millis margin = 0;
  for (const Source& source : query_.sources) margin = std::max(margin, source.before);
  erased_until_ = std::max(erased_until_, std::min(windows.to, windows_.next(now + margin)));
}

Status Engine::take_erased(std::size_t index, const Event& event, Millis now) {
  Input& input = inputs_[index];
  if (query_.alarm.empty() || !windows_ || event.offset < input.position) return Ok{};
  if (!evaluator_.time_fault(event, now).empty()) return Ok{};
  const bool started = event.offset >= input.saved.origin && event.time >= query_.start;
  std::string fault;
  return evaluator_.decode_for_all(event, started, fault, [&](const StoredRow& row) -> Status {
    const Range reached = windows_reached(query_, query_.sources[row.source], event.time);
    TRY(keep_from(std::min(reached.to, open_)));
    if (!with_erased_) {
      spare_alarms(reached, now);
      return Ok{};
    }
    const Millis until = std::min(reached.to, erased_until_);
    if (until > open_ && (input.needs.empty() || until > input.needs.back().until))
      input.needs.push_back({event.offset, until, until});  // S1
    return keep_with_erased(row, reached, started);
  });
}

Status Engine::keep_with_erased(const StoredRow& row, Range reached, bool started) {
  if (reached.to <= open_ || reached.from >= erased_until_) return Ok{};
  TRY(with_erased_->add(windows_.pane_of(row.time()), row, started));
  return with_erased_->relieve();
}

Status Engine::mute_spared_alarms(std::size_t first_result, Millis window, Millis known_until) {
  if (!with_erased_ || window >= erased_until_) return Ok{};
  with_erased_->run_empty_from(store_.empty_from());
  return evaluator_.keep_alarms_of(*with_erased_, window, known_until, first_result);
}

}  // namespace edgelog::streams
