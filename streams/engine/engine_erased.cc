// The part of Engine that keeps an erasure from raising an alarm. A door whose badge was erased looks as if it had been
// opened without one, and only a second run, with the erased records, tells it from a door that really was.
#include <algorithm>
#include <span>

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
  if (!with_erased_ || event.offset < input.position || !evaluator_.time_fault(event, now).empty()) return Ok{};
  const bool started = event.offset >= input.saved.origin && event.time >= query_.start;
  std::string fault;
  return evaluator_.decode_for_all(event, started, fault, [&](const StoredRow& row) {
    const Range reached = windows_reached(query_, query_.sources[row.source], event.time);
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
  if (!with_erased_ || window >= erased_until_ || first_result == evaluator_.outbox().results.size()) return Ok{};
  with_erased_->run_empty_from(store_.empty_from());
  const auto alarming = TAKE(evaluator_.alarming_keys(*with_erased_, window, known_until));
  for (Output& result : std::span(evaluator_.outbox().results).subspan(first_result))
    result.again |= would_raise_alarm(result) && !alarming.contains(result.key);
  return Ok{};
}

}  // namespace edgelog::streams
