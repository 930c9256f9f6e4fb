#pragma once
// Decides which of a door's events are entries: somebody is let in, or the door opens without a reader or an exit
// button having just released it. So one person's card and the opening that follows are one entry.
//
// It remembers doors only in memory. A door of which it knows nothing counts as closed, so it errs towards an alarm.
#include <map>

#include "ops/devices/door_event.h"

namespace edgelog::ops {

class DoorEntries {
 public:
  static constexpr std::int64_t release_ms = 30'000;
  static constexpr std::size_t doors_max = 100'000;

  // Takes each event of a door once, in the order of the log, and returns whether it is an entry.
  bool take(std::string_view key, const DoorEvent& event, std::int64_t at_ms);

 private:
  struct Door {
    bool open = false;
    std::optional<std::int64_t> released_ms;  // until an opening has used that release
  };
  std::map<std::string, Door, std::less<>> doors_;
};

}  // namespace edgelog::ops
