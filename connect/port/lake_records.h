#pragma once
// The records that retention has deleted from the log, and that a lake still has.
#include <functional>
#include <set>

#include "connect/port/log.h"

namespace edgelog::connect {

struct LakeSearch {
  const Place& place;
  const std::set<std::string, std::less<>>& keys;
  std::function<bool()> going_on;
};

// Gives the few newest records of each key by their event time, without imports and without what was taken back. They
// are in the order of arrival, and lack Record::place. It fails while the lake is down.
using FindInLake = std::function<Result<std::vector<Record>>(const LakeSearch&)>;

}  // namespace edgelog::connect
