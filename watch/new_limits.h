#pragma once
// Finds the latest events of the devices that have just got a limit, so that it need not wait for their next ones. A
// pattern may cover a million devices, so it gives them in portions. One thread.
#include <deque>
#include <set>

#include "ops/devices/registry.h"
#include "ops/devices/rules.h"
#include "watch/board.h"

namespace edgelog::ops::watch {

class NewLimits {
 public:
  // Takes the record of any rule.
  void note(json::Reader& reader, const EventView& record);
  // Of each key, the newest event comes first. Empty if there is nothing to try now.
  EventPlaces next_places(const Registry& registry);

 private:
  void add_places_of(const Registry& registry, const Registry::Sites::value_type& site);

  Rules rules_;
  std::set<std::string> starts_;  // of the names of the sites that new rules may cover
  std::set<std::string> sites_;   // that have not had their turn
  std::deque<EventPlaces::value_type> places_;
};

}  // namespace edgelog::ops::watch
