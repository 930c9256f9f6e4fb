#pragma once
// Members of one group, of the consumer protocol (KIP-848) and of the classic one. They join, leave, die, return with
// another protocol, change their subscriptions and ignore some responses as if those were lost, while the world fails
// their coordinator over.
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/wire/consumer_group_heartbeat.h"
#include "common/wire/join_group.h"
#include "common/wire/sync_group.h"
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
  static constexpr const char* group_id = "consumers";
  static constexpr Duration heartbeat_timeout = seconds(2), reading_lease = seconds(5);  // a session has 6 s

  enum class Protocol : unsigned char { consumer, eager, cooperative };
  using Place = std::pair<Uuid, PartitionIndex>;
  using Response = wire::ConsumerGroupHeartbeatResponse;
  struct Member {
    std::unique_ptr<Caller> caller;
    std::string name;
    std::optional<std::string> instance;
    Protocol protocol = Protocol::consumer;
    std::string given_id;  // by the coordinator, in the classic protocol
    bool must_join = true;
    int lives = 0;  // in the member id
    int broker = 0;
    std::int32_t epoch = 0;  // or generation
    bool by_pattern = false, by_range = false, says_all = true;
    std::set<Place> owned, told;
    std::optional<std::set<Place>> reported;
    Instant reads_until{};  // as a client should, it stops reading before its session can have ended
    std::string id() const { return given_id.empty() ? name + "-" + std::to_string(lives) : given_id; }
  };
  // What a member knew when it last read a partition.
  struct Claim {
    std::string member;
    std::int32_t epoch = 0;
  };

  void act_after(Member& member, Duration pause);
  void act(Member& member);
  bool change(Member& member);
  Protocol draw_protocol();
  // The error of a response, or NETWORK_EXCEPTION if it is taken for lost.
  template <class Answer>
  wire::ErrorCode outcome(Member& member, const char* request, const Answer* response) {
    return outcome(member, request, response != nullptr ? std::optional(response->error_code) : std::nullopt);
  }
  wire::ErrorCode outcome(Member& member, const char* request, std::optional<wire::ErrorCode> received);
  wire::ConsumerGroupHeartbeatRequest next_heartbeat(Member& member);
  void answered(Member& member, Instant sent, const Response* response);
  void follow(Member& member);
  void acquire(Member& member, const Place& place);
  void drop_all(Member& member);
  void commit_as_zombie(int broker, const Place& place, const Claim& claim);

  // classic_members.cc
  void act_classically(Member& member);
  void join(Member& member);
  void sync(Member& member, const wire::JoinGroupResponse& joined);
  void take_assignment(Member& member, Instant sent, Bytes assignment);
  void go_on_classically(Member& member, wire::ErrorCode error);
  void leave_classically(Member& member);

  ClientWorld world_;
  const std::map<std::string, Uuid>& topics_;
  const bool& restored_;
  Caller zombie_{world_.events, world_.net, world_.random};
  const std::uint64_t classic_quarters_;  // how likely a member that starts is to speak the classic protocol
  std::vector<Member> members_;
  std::map<Place, Claim> last_owners_;
  bool calm_ = false, stopped_ = false;
};

}  // namespace edgelog::sim::cluster
