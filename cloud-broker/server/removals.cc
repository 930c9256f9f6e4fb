#include "cloud-broker/server/removals.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "common/wire/features.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {
constexpr Duration drain_interval = milliseconds(500);
constexpr std::size_t draining_partitions_max = 500;  // each move is a few elections, which hold up clients
}  // namespace

ClusterCondition Removals::condition() const {
  const auto unfit = [this](NodeId node) -> std::string {
    if (!world_.cluster.member(node)) return "is unreachable";
    if (!world_.metadata.votes(node)) return "has not joined the cluster yet";
    if (cluster_->disk_full(node)) return "has a disk that is full or hangs";
    const PartitionId& metadata = world_.metadata.partition().id();
    return world_.cluster.in_sync(metadata, node) ? "" : "is still catching up";
  };
  return {unfit, [this](const Uuid& topic, PartitionIndex index) {
            return world_.cluster.leader({topic, index}).node.value() >= 0;
          }};
}

// A dead broker's version is unknown, and must not keep it in the cluster. If it returns too old, it is refused.
std::vector<NodeId> Removals::must_support(const std::vector<NodeId>& leavers) const {
  std::vector<NodeId> brokers = world_.controller.brokers();
  std::erase_if(brokers,
                [&](NodeId node) { return std::ranges::count(leavers, node) > 0 && !world_.cluster.member(node); });
  return brokers;
}

void Removals::remove(const std::vector<NodeId>& nodes, bool validate_only, WallMillis wall, MetadataLog::Done done) {
  if (auto why = refuse_removal(world_.controller, nodes, condition()))
    return done(ErrorCode::policy_violation, std::move(*why));
  std::vector<BrokerRecord> records;
  for (const NodeId node : nodes)
    if (world_.controller.membership(node) == Membership::member) records.push_back({node, Membership::leaving});
  const std::vector<NodeId> brokers = records.empty() ? std::vector<NodeId>{} : must_support(nodes);
  for (const NodeId node : brokers)
    if (const Status fit = gate_.check(node, wire::removal_feature); !fit)
      return done(ErrorCode::policy_violation, "Not all brokers are ready for a removal: " + fit.error().what + ".");
  if (validate_only) return done(ErrorCode::none, {});
  if (const Status enabled = gate_.enable(wire::removal_feature, wall, brokers); !enabled)
    return done(ErrorCode::kafka_storage_error, enabled.error().what);
  for (const BrokerRecord& record : records) LOG(info, "broker {} leaves; moving its replicas", record.node.value());
  world_.metadata.change_brokers(records, wall, std::move(done));
}

void Removals::readmit(const std::vector<NodeId>& nodes, bool validate_only, WallMillis wall, MetadataLog::Done done) {
  std::vector<BrokerRecord> records;
  for (const NodeId node : nodes) {
    if (world_.controller.membership(node) == Membership::member)
      return done(ErrorCode::policy_violation, fmt::format("Broker {} is neither leaving nor removed.", node.value()));
    records.push_back({node, Membership::member});
  }
  if (validate_only) return done(ErrorCode::none, {});
  world_.metadata.change_brokers(records, wall, std::move(done));
}

void Removals::drain(WallMillis wall) {
  for (TopicRecord& record : plan_drain(world_.controller, condition(), draining_partitions_max))
    world_.metadata.perform({.record = std::move(record)}, wall, [](ErrorCode, const std::string&) {});
  for (const NodeId node : world_.controller.brokers()) {
    // K10: it votes in the metadata for as long as it may vote in a partition.
    if (world_.controller.membership(node) != Membership::leaving || !drained(world_.controller, node)) continue;
    world_.metadata.change_brokers({{node, Membership::removed}}, wall, [node](ErrorCode error, const std::string&) {
      if (error == ErrorCode::none) LOG(info, "broker {} keeps no replicas any more, and is removed", node.value());
    });
  }
}

void Removals::end_of_turn(At at) {
  const Controller& controller = world_.controller;
  if (cluster_ == nullptr || !controller.features().contains(wire::removal_feature)) return;
  std::set<NodeId> removed;
  bool leaving = false;
  for (const NodeId node : controller.settings().nodes) {
    if (controller.membership(node) == Membership::removed) removed.insert(node);
    leaving = leaving || controller.membership(node) == Membership::leaving;
  }
  if (removed != removed_ && world_.metadata.brokers_committed()) cluster_->set_removed(removed_ = removed);
  if (!leaving || at.now < drain_at_ || cluster_->leading(world_.metadata.partition().id()) != Leading::yes) return;
  drain_at_ = at.now + drain_interval;
  drain(at.wall);
}

}  // namespace edgelog::broker
