#include "streams/engine/correction.h"

namespace edgelog::streams {

Status Correction::take_written(const Output& result) {
  if (pending_.overlaps({result.time, result.time + 1})) store_.add_written(result);
  return store_.crowded() ? store_.spill() : Ok{};
}

Status Correction::take(const Event& event) {
  if (event.timestamp < 0 || event.time < query_.start) return Ok{};
  const Millis pane = query_.windows.pane_of(event.time);
  if (!pending_.overlaps({query_.windows.first_containing(pane), pane + 1})) return Ok{};
  // A bad record became a dead letter when it was first read.
  if (const auto row = evaluator_.decode(event)) store_.add(pane, event.source, *row);
  return store_.crowded() ? store_.spill() : Ok{};
}

Result<bool> Correction::correct_next() {
  while (const auto window = pending_.first_from(no_time)) {
    if (const Millis next = store_.next_window(*window); next != *window) {
      pending_.take({*window, next});
      continue;
    }
    TRY(evaluator_.run_window(store_, *window));
    pending_.take({*window, *window + query_.windows.every});
    store_.drop_before(*window + query_.windows.every);
    return true;
  }
  return false;
}

}  // namespace edgelog::streams
