#pragma once
// Members of one group of the consumer protocol (KIP-848). They join, leave, restart, die, change their subscriptions
// and ignore some responses as if those were lost, while the world fails their coordinator over.
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/wire/consumer_group_heartbeat.h"
#include "tests/sim/cluster/transactor.h"

namespace edgelog::sim::cluster {

class ConsumerGroup {
 public:
  // `topics` are those that clients know to exist, and `restored` tells whether an old disk was put back, which makes
  // all members join again. Both outlive this.
  ConsumerGroup(ClientWorld world, const std::map<std::string, Uuid>& topics, const bool& restored);
  // From now on all members run, and stay as they are.
  void calm() { calm_ = true; }
  bool read_all(const std::string& topic, int partitions) const;
  void stop() { stopped_ = true; }

 private:
  using Place = std::pair<Uuid, PartitionIndex>;
  using Response = wire::ConsumerGroupHeartbeatResponse;
  struct Member {
    std::unique_ptr<Caller> caller;
    std::string name;
    std::optional<std::string> instance;
    int lives = 0;  // in the member id
    int broker = 0;
    std::int32_t epoch = 0;
    bool by_pattern = false, by_range = false, says_all = true;
    std::set<Place> owned, told;
    std::optional<std::set<Place>> reported;
    Instant reads_until{};  // as a client should, it stops reading before its session can have ended
    std::string id() const { return name + "-" + std::to_string(lives); }
  };
  // What a member knew when it last read a partition.
  struct Claim {
    std::string member;
    std::int32_t epoch = 0;
  };

  void act_after(Member& member, Duration pause);
  void act(Member& member);
  bool change(Member& member);
  wire::ConsumerGroupHeartbeatRequest next_heartbeat(Member& member);
  void answered(Member& member, Instant sent, const Response* response);
  void follow(Member& member);
  void acquire(Member& member, const Place& place);
  void drop_all(Member& member);
  void commit_as_zombie(int broker, const Place& place, const Claim& claim);

  ClientWorld world_;
  const std::map<std::string, Uuid>& topics_;
  const bool& restored_;
  Caller zombie_{world_.events, world_.net, world_.random};
  std::vector<Member> members_;
  std::map<Place, Claim> last_owners_;
  bool calm_ = false, stopped_ = false;
};

}  // namespace edgelog::sim::cluster
