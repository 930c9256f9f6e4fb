#pragma once
// The bridge's MQTT side over common/mqtt/io/loop_mqtt_client.
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "common/mqtt/io/loop_mqtt_client.h"
#include "gateway/bridge/uplink.h"

namespace edgelog::gateway {

class MqttUplink final : public Uplink {
 public:
  // `loop` outlives this object. events() is set before start().
  MqttUplink(io::Loop& loop, io::MqttOptions options);
  ~MqttUplink() override;
  void start(UplinkEvents& events);
  void stop();  // disconnects; nothing is called any more

  bool connected() const override;
  void subscribe(const std::string& filter) override;
  void unsubscribe(const std::string& filter) override;
  bool publish(const std::string& topic, Bytes payload, bool retain, const UserProperties& properties) override;
  bool answer(const std::string& topic, Bytes payload) override;
  void hold(bool held) override;
  void gather(Duration time) override;
  void reconnect() override;

 private:
  struct Sent {
    std::string topic;
    std::size_t places;  // its own, and those of the unconfirmed answers before it
  };

  void open();
  void clear_window();
  void end_gathering();
  void confirmed(std::uint64_t ticket, int reason);

  io::Loop& loop_;
  io::MqttOptions options_;
  UplinkEvents* events_ = nullptr;
  bool held_ = false, gathering_ = false;
  io::Alarm gathered_{loop_, [this] { end_gathering(); }};
  std::set<std::string> filters_;
  std::map<std::uint64_t, Sent> sent_;  // without PUBACK so far, by ticket
  std::size_t unconfirmed_ = 0;         // answers at QoS 0 since the last message at QoS 1
  std::size_t places_taken_ = 0;        // by both
  std::unique_ptr<io::LoopMqttClient> client_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace edgelog::gateway
