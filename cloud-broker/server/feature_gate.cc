#include "cloud-broker/server/feature_gate.h"

#include "common/base/log.h"
#include "common/wire/features.h"

namespace edgelog::broker {

Status FeatureGate::check(NodeId node, std::string_view feature) const {
  // A broker that has died since it was last reached must not keep the others from using the feature.
  if (cluster_ == nullptr || node == world_.settings.node || cluster_->supports(node, feature)) return Ok{};
  if (!cluster_->member(node))
    return Error{Code::unsupported,
                 fmt::format("broker {} is unreachable, so its version is unknown; start it", node.value())};
  return Error{Code::unsupported, fmt::format("broker {} runs an older version; upgrade it", node.value())};
}

Status FeatureGate::enable(std::string_view feature, WallMillis wall, const std::vector<NodeId>& brokers) {
  if (world_.controller.features().contains(feature)) return Ok{};
  for (const NodeId node : brokers) TRY(check(node, feature));
  TRY(world_.store.require_feature(feature));
  TRY(world_.metadata.enable(feature, wall));
  LOG(info, "feature {} enabled: versions without it can no longer use this data", feature);
  return Ok{};
}

void FeatureGate::end_of_turn(At at) {
  if (cluster_ == nullptr || at.now < retry_at_) return;
  const Partition& metadata = world_.metadata.partition();
  bool done = true;
  if (metadata.end() == Offset{0} && cluster_->leading(metadata.id()) == Leading::yes)
    for (const std::string_view feature : wire::initial_features) done = enable(feature, at.wall) && done;
  for (const std::string& feature : world_.controller.features()) done = world_.store.require_feature(feature) && done;
  if (!done) retry_at_ = at.now + milliseconds(100);
}

}  // namespace edgelog::broker
