#pragma once
// What groups of the consumer protocol (KIP-848) need around their coordinator: the features that allow their records,
// the topics, and a pause for members that have to wait. Shard thread only.
#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "cloud-broker/server/feature_gate.h"
#include "cloud-broker/server/topic_patterns.h"

namespace edgelog::broker {

class ConsumerService {
 public:
  using Done = std::function<void(const group::ConsumerResponse&)>;
  // `cluster` is null on a single broker.
  ConsumerService(World& world, Replication* cluster)
      : world_(world), cluster_(cluster), gate_(world, cluster), topics_(world) {}

  // Whether members may join. If not, this has asked for the feature, and the request is answered: through `done`, or
  // by the controller.
  bool admits_joins(const Context& context, const Done& done);
  // These three are for a group that this broker coordinates.
  void heartbeat(const Context& context, const group::ConsumerRequest& request, Done done);
  void join(const Context& context, group::JoinRequest request, GroupService::JoinDone done);
  void sync(At at, const group::SyncRequest& request, GroupService::SyncDone done);
  // On the controller, for a coordinator at which members of both protocols have met.
  void enable_mixing(WallMillis wall);

  // Why members cannot join, for operators; empty unless one has tried lately.
  const std::string& obstacle() const { return obstacle_; }
  void tick(Instant now);
  Instant deadline() const { return std::min(paused_.empty() ? never : paused_.front().first, obstacle_until_); }

 private:
  struct Waiting {
    std::string group, client;
    const char* protocol;
  };

  bool enabled(std::string_view feature);
  Status check_brokers(std::string_view feature) const;
  std::optional<group::ConsumerResponse> refuse_for_old_broker() const;
  bool may_mix(const Context& context, const std::string& group, bool classic);
  void ask_controller_to_mix(const Context& context, const std::string& group);
  // Tells the operator why a member waits, and calls `answer` after a pause.
  void keep_waiting(Instant now, const Waiting& member, std::function<void()> answer);
  void pause(Instant now, std::function<void()> answer);

  World& world_;
  Replication* const cluster_;
  FeatureGate gate_;
  ClusterTopics topics_;
  std::map<std::string_view, Offset> enabled_at_;  // by feature: the end of the metadata that has to be committed
  Instant ask_again_at_{};
  std::deque<std::pair<Instant, std::function<void()>>> paused_;
  std::set<std::pair<std::string, std::string>> logged_;  // group and protocol, since `log_again_at_` was set
  Instant log_again_at_{};
  std::string obstacle_;
  Instant obstacle_until_ = never;
};

}  // namespace edgelog::broker
