#pragma once
// Enables a feature (common/wire/features.h) once all brokers support it: in a new cluster at once, otherwise on first
// use, so that an upgrade can be rolled back until then. Shard thread only.
#include <string>
#include <string_view>

#include "cloud-broker/server/world.h"

namespace edgelog::broker {

class FeatureGate {
 public:
  // `cluster` is null on a single broker.
  FeatureGate(World& world, const Replication* cluster) : world_(world), cluster_(cluster) {}

  // Whether that broker is known to support it.
  Status check(NodeId node, std::string_view feature) const;
  // On the controller. Metadata that is appended afterwards may depend on the feature. The error is for operators.
  Status enable(std::string_view feature, WallMillis wall) {
    return enable(feature, wall, world_.controller.brokers());
  }
  Status enable(std::string_view feature, WallMillis wall, const std::vector<NodeId>& brokers);  // if these have it
  void end_of_turn(At at);

 private:
  World& world_;
  const Replication* const cluster_;
  Instant retry_at_{};
};

}  // namespace edgelog::broker
