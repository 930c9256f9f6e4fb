#include "ops/devices/door_entries.h"

#include <cstdlib>
#include <utility>

namespace edgelog::ops {

bool DoorEntries::take(std::string_view key, const DoorEvent& event, std::int64_t at_ms) {
  using Kind = DoorEvent::Kind;
  const std::string name(door_key_of(key));
  Door unremembered;
  Door& door = doors_.size() < doors_max || doors_.contains(name) ? doors_[name] : unremembered;
  if (event.kind == Kind::badge || event.kind == Kind::exit_button) {
    if (event.result == "denied") return false;
    door.released_ms = at_ms;
    return event.kind == Kind::badge && event.direction != "out";
  }
  if (!event.open) return false;
  const bool was_open = std::exchange(door.open, *event.open);
  // A forced door and one that is held open have alarms of their own.
  if (!door.open || event.kind == Kind::forced || event.kind == Kind::held_open) return false;
  if (was_open && event.kind != Kind::opened) return false;
  const auto released_ms = std::exchange(door.released_ms, std::nullopt);
  return !released_ms || std::abs(at_ms - *released_ms) > release_ms;
}

}  // namespace edgelog::ops
