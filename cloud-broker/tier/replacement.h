#pragma once
// How the cluster lets the tier replace the log of a replica that has lost data.
#include <functional>
#include <vector>

#include "common/base/ids.h"

namespace edgelog::broker::tier {

struct Replacement {
  std::vector<NodeId> voters;
  std::function<bool()> begin;  // False: the replica has found a leader meanwhile, and must stay as it is.
  std::function<void()> end;    // Follows each begin() that agreed.
};

}  // namespace edgelog::broker::tier
