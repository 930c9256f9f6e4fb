#pragma once
// What groups of the consumer protocol (KIP-848) need around their coordinator: the feature that allows their records,
// the topics, and a pause for members that have to wait. Shard thread only.
#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cloud-broker/server/feature_gate.h"
#include "cloud-broker/server/topic_patterns.h"

namespace edgelog::broker {

class ConsumerService {
 public:
  using Done = std::function<void(const group::ConsumerResponse&)>;
  // `cluster` is null on a single broker.
  ConsumerService(World& world, const Replication* cluster)
      : world_(world), cluster_(cluster), gate_(world, cluster), topics_(world) {}

  // Whether members may join. If not, this has asked for the feature, and the request is answered: through `done`, or
  // by the controller.
  bool admits_joins(const Context& context, const Done& done);
  // For a group that this broker coordinates.
  void heartbeat(At at, const group::ConsumerRequest& request, Done done);
  struct Waiting {
    std::string group, client;
    const char* protocol;
  };
  // Logs that a member waits for those of the other protocol to leave, and calls `answer` after a pause.
  void keep_waiting(Instant now, const Waiting& member, std::function<void()> answer);

  // Why members cannot join, for operators; empty unless one has tried lately.
  const std::string& obstacle() const { return obstacle_; }
  void tick(Instant now);
  Instant deadline() const { return std::min(paused_.empty() ? never : paused_.front().first, obstacle_until_); }

 private:
  bool enabled();
  std::optional<group::ConsumerResponse> check_brokers() const;
  void pause(Instant now, std::function<void()> answer);

  World& world_;
  const Replication* const cluster_;
  FeatureGate gate_;
  ClusterTopics topics_;
  std::optional<Offset> enabled_at_;  // the end of the metadata that has to be committed
  std::deque<std::pair<Instant, std::function<void()>>> paused_;
  std::set<std::pair<std::string, std::string>> logged_;  // group and protocol, since `log_again_at_` was set
  Instant log_again_at_{};
  std::string obstacle_;
  Instant obstacle_until_ = never;
};

}  // namespace edgelog::broker
