#pragma once
// A site: devices of all kinds, and its MQTT server between them and the agent. The server keeps a message until the
// agent acknowledges it, and sends it again to an agent that died before; it forgets all when it is killed, and drops
// what comes while its queue is full.
#include <deque>
#include <memory>

#include "firmware-sim/core/outbox.h"
#include "tests/sim/edge/agent_node.h"

namespace edgelog::sim::edge {

class Device;

class Site {
 public:
  Site(Base& base, const Plan& plan, Checker& checker, AgentNode& agent, int index);
  ~Site();

  void kill_mqtt();
  void reboot_device();
  void confirm(const agent::ConfirmDevice& confirmation);
  void heal();
  void stop_making();  // but for one last message of each device: so that what is missing before it shows
  bool empty() const;

 private:
  friend class Device;
  struct ToAgent {
    FactPtr fact;
    std::optional<agent::DeviceSays> says;
    Device* from = nullptr;
  };
  struct Queued {
    std::uint64_t number = 0;
    ToAgent message;
    bool sent = false;  // at some time
  };
  void send(ToAgent message);
  void arrived(const ToAgent& message);  // at the server
  void subscribed();
  void acknowledged(std::uint64_t through);
  void resumed();
  void pump();
  void hand_over(std::uint64_t number);
  void make(Device& device);
  void make_backlog();

  Base& base_;
  const Plan& plan_;
  Checker& checker_;
  AgentNode& agent_;
  int index_;
  std::uint64_t life_ = 1;  // of the MQTT server
  Instant last_up_{}, last_in_{}, last_down_{};
  std::deque<Queued> queue_;  // not acknowledged by the agent, the oldest first
  std::uint64_t last_number_ = 0;
  std::uint64_t connection_ = 0;  // of the agent: what was on its way to an earlier one does not arrive
  std::size_t under_way_ = 0;     // of these, to this connection of the agent
  bool blocked_ = false;          // the agent takes nothing now
  bool healed_ = false, making_ = true;
  std::vector<std::unique_ptr<Device>> devices_;
};

}  // namespace edgelog::sim::edge
