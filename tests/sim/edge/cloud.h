#pragma once
// The cloud's MQTT server and its links: it loses, repeats, delays, reorders; keeps the list of topics; and knows
// which gateway has which shard.
#include <map>
#include <optional>
#include <vector>

#include "common/uplink/site_list.h"
#include "tests/sim/edge/faults.h"

namespace edgelog::sim::edge {

struct UpMessage {
  std::string agent, topic;
  PartitionIndex partition;
  ContentPtr content;  // a batch or fence; or
  std::optional<uplink::LookRequest> look;
  int branch = 0;
  Instant published{};
  Buffer piece = {};  // of `content`; empty: that comes whole
};

// A heartbeat or a state; every gateway gets them.
struct FleetMessage {
  enum class Kind : std::uint8_t { heartbeat, online, offline };
  Kind kind;
  std::string agent;
  Buffer payload = {};
  uplink::Properties properties = {};
};

class Cloud {
 public:
  Cloud(Base& base, const Plan& plan) : base_(base), plan_(plan) {}

  bool healed = false;  // liveness: the links are good

  Instant deaf_until{};          // lists and calls for single sites are lost before then
  bool loses_next_list = false;  // the answer to one heartbeat does not arrive

  // Gateways: how each receives; who is subscribed.
  void add_gateway(std::function<void(const UpMessage&)> receive, std::function<void(const FleetMessage&)> hear) {
    gateways_.push_back({std::move(receive), std::move(hear), {}});
  }
  // A gateway has subscribed, and gets the retained states.
  void replay_states(std::size_t gateway);
  void subscribe(std::size_t gateway, std::uint32_t shard, bool on);
  void unsubscribe_all(std::size_t gateway) { gateways_[gateway].shards.clear(); }
  void gateway_gone(std::size_t gateway) { ++gateways_[gateway].session, gateways_[gateway].shards.clear(); }

  // Agents: how each receives what the gateways say.
  struct AgentLink {
    std::function<void(const uplink::Answers&)> answers;
    std::function<void(const Buffer&)> told;  // its own list, or a call
    std::uint64_t session = 0;                // 0: not connected
  };
  void connect(const std::string& agent, AgentLink link);
  void disconnect(const std::string& agent);

  void publish_up(UpMessage message);
  void publish_fleet(const FleetMessage& message);
  void tell(const std::string& agent, Bytes payload);
  void answer(const std::string& agent, uplink::Answers answers);

 private:
  struct Gateway {
    std::function<void(const UpMessage&)> receive;
    std::function<void(const FleetMessage&)> hear;
    std::vector<std::uint32_t> shards;
    std::uint64_t session = 1;
    Instant last_arrival{};
  };
  // When a message arrives that is sent now; nothing: it is lost. Mostly in order.
  std::optional<Instant> arrival(Instant& last);

  Base& base_;
  const Plan& plan_;
  std::vector<Gateway> gateways_;
  std::map<std::string, AgentLink> agents_;
  std::map<std::string, Instant> last_up_, last_down_;
  std::map<std::string, FleetMessage> states_;  // retained
};

}  // namespace edgelog::sim::edge
