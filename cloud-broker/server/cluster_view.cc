#include "cloud-broker/server/cluster_view.h"

namespace edgelog::broker {

std::vector<Member> LoneBroker::members() const {
  Member self{settings_.node, settings_.advertised_host, settings_.advertised_port};
  for (const ListenerSettings& each : settings_.listeners) self.listeners.push_back(each.address);
  return {std::move(self)};
}

std::optional<Member> LoneBroker::member(NodeId node) const {
  return node == settings_.node ? std::optional(members().front()) : std::nullopt;
}

Leading LoneBroker::leading(const PartitionId& partition) const {
  return store_.find(partition) != nullptr ? Leading::yes : Leading::no;
}

// A damaged partition has no leader: nobody else has a copy.
Leader LoneBroker::leader(const PartitionId& id) const {
  const Partition* const partition = store_.find(id);
  if (partition == nullptr || !partition->damage().empty()) return {};
  return {settings_.node, partition->leader_epoch()};
}

}  // namespace edgelog::broker
