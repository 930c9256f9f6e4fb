#include "streams/engine/correction.h"

#include "streams/query/reach.h"

namespace edgelog::streams {

Correction::Correction(Evaluator& evaluator, Ranges windows, Millis empty_from, const std::string& directory)
    : evaluator_(evaluator), query_(evaluator.query()), pending_(std::move(windows)), store_(query_, directory) {
  store_.run_empty_from(empty_from);
  // An empty store has nothing to read or to keep, so this cannot fail.
  static_cast<void>(store_.drop_before(pending_.first_from(no_time).value_or(no_time)));
}

Status Correction::take_written(const Output& result) {
  if (pending_.overlaps({result.time, result.time + 1})) store_.written().add(result);
  return store_.relieve();
}

// A bad record became a dead letter when it was first read.
Status Correction::take(const Event& event, std::int64_t origin, Millis now, std::int64_t edited) {
  const bool before_edit = event.offset < edited && event.offset >= origin && event.value;
  const bool has_time = evaluator_.time_fault(event, now).empty();
  const bool started = event.time >= query_.start && event.offset >= origin;
  for (std::size_t i = event.source; i < query_.sources.size(); ++i) {
    const Source& source = query_.sources[i];
    if (source.first_of_topic != event.source) continue;
    const Range reached = windows_reached(query_, source, event.time);
    if (!pending_.overlaps(reached)) continue;
    bool usable = has_time && (started || source.around);
    if (usable) {
      const auto row = evaluator_.decode(event, i);
      usable = static_cast<bool>(row);
      if (row && !row->unrelated) TRY(store_.add(query_.windows.pane_of(event.time), *row, started));
    }
    if (!usable && before_edit) unusable_.add(reached);
  }
  return store_.relieve();
}

Ranges Correction::give_up_unusable() {
  Ranges lost;
  for (const Range range : unusable_.all()) lost.add(pending_.take(range));
  return lost;
}

Result<bool> Correction::correct_next() {
  while (const auto window = pending_.first_from(no_time)) {
    if (const Millis next = store_.next_to_run(*window); next != *window) {
      pending_.take({*window, next});
      continue;
    }
    TRY(evaluator_.correct_window(store_, *window));
    pending_.take({*window, query_.windows.next(*window)});
    TRY(store_.drop_before(query_.windows.next(*window)));
    return true;
  }
  return false;
}

}  // namespace edgelog::streams
