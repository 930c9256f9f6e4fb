#pragma once
// An undeleted topic has a new id. Its setting edgelog.previous.ids says which topics it continues.
#include "ops/kafka/topics.h"

namespace edgelog::ops {

struct Undeletion {
  std::vector<Uuid> previous_ids;  // The oldest first. Empty for a topic that was not undeleted.
  Offsets ends;                    // Of what came back. Empty if the cause was no deletion, as at the end of tiering.
};

// A login that may not read the topic's settings gets an empty one.
Result<Undeletion> undeletion_of(Cluster& cluster, const std::string& topic);

}  // namespace edgelog::ops
