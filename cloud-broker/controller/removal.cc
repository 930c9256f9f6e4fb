#include "cloud-broker/controller/removal.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

namespace edgelog::broker {

namespace {

bool among(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::count(nodes, node) > 0; }

std::string broker_text(NodeId node) { return "Broker " + std::to_string(node.value()); }

bool kept_by_any(const Topic& topic, PartitionIndex index, const std::vector<NodeId>& nodes) {
  return std::ranges::any_of(nodes, [&](NodeId node) { return keeps_copy(topic, index, node); });
}

std::optional<std::string> refuse_draining(const Topic& topic, const std::vector<NodeId>& leavers,
                                           std::size_t remaining, const ClusterCondition& condition) {
  for (std::int32_t number = 0; number < topic.partitions; ++number) {
    const PartitionIndex index{number};
    if (!kept_by_any(topic, index, leavers)) continue;
    if (!condition.led(topic.id, index))
      return "Partition " + topic.name + "-" + std::to_string(number) +
             " has no leader, so its records cannot be copied. Start its brokers, or " +
             (wants_tiering(topic.config)
                  ? "replace them by empty ones and run `edgelog-broker recover together` there, "
                    "which continues from the bucket."
                  : "delete the topic.");
    const std::int64_t in_sync_min = config_number(topic.config, "min.insync.replicas");
    if (std::cmp_greater(in_sync_min, remaining))
      return "Topic " + topic.name + " has min.insync.replicas=" + std::to_string(in_sync_min) + ", but only " +
             std::to_string(remaining) + " brokers would remain. Lower it first.";
  }
  return std::nullopt;
}

// Spreads replicas and preferred leaders over the brokers that stay.
class Balance {
 public:
  Balance(const Controller& controller, const ClusterCondition& condition) : staying_(controller.staying()) {
    for (const NodeId node : staying_) loads_[node].unfit = !condition.unfit(node).empty();
    for (const auto& [name, topic] : controller.topics())
      for (std::int32_t number = 0; number < topic.partitions; ++number) {
        const std::vector<NodeId> voters = wanted_voters(topic, PartitionIndex{number});
        for (const NodeId node : voters) ++loads_[node].replicas;
        if (!voters.empty()) ++loads_[voters.front()].leaders;
      }
  }

  // The same number of replicas without the brokers that leave, or as many as stay.
  std::vector<NodeId> replace_leavers(const std::vector<NodeId>& voters) {
    std::vector<NodeId> next = voters, free = staying_;
    std::erase_if(next, [this](NodeId node) { return !among(staying_, node); });
    std::erase_if(free, [&](NodeId node) { return among(next, node); });
    std::ranges::stable_sort(free, {},
                             [this](NodeId node) { return std::pair(loads_[node].unfit, loads_[node].replicas); });
    for (const NodeId node : free) {
      if (next.size() == voters.size()) break;
      next.push_back(node);
      ++loads_[node].replicas;
    }
    if (next.front() == voters.front()) return next;
    std::iter_swap(next.begin(),
                   std::ranges::min_element(next, {}, [this](NodeId node) { return loads_[node].leaders; }));
    ++loads_[next.front()].leaders;
    return next;
  }

 private:
  struct Load {
    bool unfit = false;
    std::int64_t replicas = 0, leaders = 0;
  };
  const std::vector<NodeId> staying_;
  std::map<NodeId, Load> loads_;
};

}  // namespace

std::optional<std::string> refuse_removal(const Controller& controller, const std::vector<NodeId>& leavers,
                                          const ClusterCondition& condition) {
  const std::vector<NodeId>& all = controller.settings().nodes;
  if (all.empty()) return "This is a single broker, not a cluster.";
  for (const NodeId node : leavers)
    if (!among(all, node)) return broker_text(node) + " is not in the setting `cluster`.";
  std::vector<NodeId> remaining = controller.staying();
  // What has begun goes on by itself, whatever has happened since.
  if (std::erase_if(remaining, [&](NodeId node) { return among(leavers, node); }) == 0) return std::nullopt;
  if (remaining.size() < cluster_brokers_min)
    return "A cluster needs three brokers, and " + std::to_string(remaining.size()) +
           " would remain. To replace a broker, start an empty one with the same `node`.";
  for (const NodeId node : remaining)
    if (const std::string why = condition.unfit(node); !why.empty())
      return broker_text(node) + " " + why + ". Repair it first: the brokers that remain must all work.";
  for (const auto& [name, topic] : controller.topics())
    if (auto why = refuse_draining(topic, leavers, remaining.size(), condition)) return why;
  return std::nullopt;
}

std::vector<TopicRecord> plan_drain(const Controller& controller, const ClusterCondition& condition,
                                    std::size_t moving_max) {
  const std::vector<NodeId> staying = controller.staying();
  std::vector<NodeId> leavers = controller.settings().nodes;
  std::erase_if(leavers, [&](NodeId node) { return among(staying, node); });
  std::vector<std::pair<const Topic*, PartitionIndex>> waiting;
  std::size_t moving = 0;
  for (const auto& [name, topic] : controller.topics())
    for (std::int32_t number = 0; number < topic.partitions; ++number) {
      const PartitionIndex index{number};
      if (!kept_by_any(topic, index, leavers)) continue;
      if (std::ranges::all_of(wanted_voters(topic, index), [&](NodeId node) { return among(staying, node); }))
        ++moving;
      else if (condition.led(topic.id, index))
        waiting.emplace_back(&topic, index);
    }
  waiting.resize(std::min(waiting.size(), moving_max - std::min(moving, moving_max)));
  if (waiting.empty()) return {};
  Balance balance(controller, condition);
  std::vector<TopicRecord> records;
  for (const auto& [topic, index] : waiting) {
    if (records.empty() || records.back().name != topic->name) records.push_back({topic->name, *topic});
    // It cannot be refused: the partition has a leader, and the brokers exist.
    std::ignore =
        reassign(*records.back().value, {index, balance.replace_leavers(wanted_voters(*topic, index))}, staying);
  }
  return records;
}

bool drained(const Controller& controller, NodeId node) {
  for (const auto& [name, topic] : controller.topics())
    for (std::int32_t number = 0; number < topic.partitions; ++number)
      if (topic.replicas.empty() || keeps_copy(topic, PartitionIndex{number}, node)) return false;
  return true;
}

}  // namespace edgelog::broker
