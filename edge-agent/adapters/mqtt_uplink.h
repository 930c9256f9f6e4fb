#pragma once
// The Uplink port over MQTT v5: the agent's connection to the cloud's Mosquitto, with its will. Loop thread.
#include <memory>
#include <optional>
#include <string>

#include "common/mqtt/io/mqtt_client.h"
#include "edge-agent/adapters/return_turn.h"
#include "edge-agent/agent/driver.h"

namespace edgelog::agent {

class MqttUplink : public Uplink {
 public:
  // `options`: host, port, password; ids and will are set here.
  MqttUplink(io::Loop& loop, io::MqttOptions options, const std::string& agent);
  // The driver outlives this object or its last call.
  void start(Driver& driver);

  bool connected() const override;
  Result<std::uint64_t> publish(const std::string& topic, Bytes payload, std::optional<std::int32_t> partition,
                                bool retain) override;
  void say_goodbye();  // the state topic says offline: a will is for those who could not
  // Why there is no connection, which subscriptions are refused, or that nothing comes; empty: all is well.
  const std::string& trouble() const { return !trouble_.empty() ? trouble_ : !refused_.empty() ? refused_ : silence_; }
  std::uint64_t unknown_messages() const { return unknown_messages_; }

 private:
  void session_began();
  void message(const io::MqttMessage& message);
  void look_for_silence();
  bool is_held(const io::MqttMessage& list);
  void return_begins();

  std::string agent_;
  Driver* driver_ = nullptr;
  std::string trouble_ = "not connected yet";
  std::string refused_, silence_;
  // An access list may let a client subscribe and withhold the messages: one to itself shows it.
  std::uint64_t test_ticket_ = 0;
  bool awaits_test_ = false;
  Instant list_came_at_{};
  ReturnTurn return_;
  std::optional<Buffer> held_list_;  // until this agent's turn
  io::Alarm alarm_, turn_;
  std::uint64_t unknown_messages_ = 0;
  std::unique_ptr<io::MqttClient> client_;
};

}  // namespace edgelog::agent
