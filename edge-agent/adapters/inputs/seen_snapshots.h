#pragma once
// Between a filter's two SUBSCRIBEs, a new retained message looks like a snapshot (common/mqtt/session.cc). But a
// server sends only one snapshot of a topic for a SUBSCRIBE, so each further one until the second SUBACK is new. Pure.
#include <cstdint>
#include <map>
#include <set>
#include <string_view>

#include "common/base/hash.h"
#include "common/mqtt/filter_ids.h"
#include "common/mqtt/packets.h"
#include "edge-agent/mapping/retained_states.h"

namespace edgelog::agent {

class SeenSnapshots {
 public:
  // Call it at both SUBACKs. What comes before or after them may be left over from an earlier connection.
  void granted(std::string_view filter) {
    const auto [place, is_first] = topics_.try_emplace(mqtt::filter_id(filter) | mqtt::snapshot_id_bit);
    if (!is_first) topics_.erase(place);
  }
  void clear() { topics_.clear(); }

  // These two take a message that looks like a snapshot.
  bool is_new(const mqtt::Publish& packet) const {
    const auto seen = topics_.find(mqtt::only_subscription_id(packet.properties));
    return seen != topics_.end() && !packet.duplicate && seen->second.contains(fnv1a(packet.topic));
  }
  void passed(const mqtt::Publish& packet) {
    const auto seen = topics_.find(mqtt::only_subscription_id(packet.properties));
    if (seen != topics_.end() && !packet.duplicate && seen->second.size() < retained_topics_max)
      seen->second.insert(fnv1a(packet.topic));
  }

 private:
  std::map<std::uint32_t, std::set<std::uint64_t>> topics_;  // by subscription identifier
};

}  // namespace edgelog::agent
