#pragma once
// Looks at what is published at an input's MQTT server, where the mapping's own filters have brought nothing for a
// minute: the name of the wrong mapping, or another base topic, would otherwise show in nothing but silence. It reads
// topics only, for a few seconds, with a session of its own. Loop thread.
#include <memory>

#include "common/mqtt/io/mqtt_client.h"
#include "edge-agent/agent/intake.h"

namespace edgelog::agent {

class TopicProbe {
 public:
  // `server`: as the input uses it; the client id gets an ending.
  TopicProbe(io::Loop& loop, io::MqttOptions server, Intake& intake);
  void tend(Instant now);  // each second
  // Ends a look early, because its subscription would pass for the receiver of a command. True: it is not over yet.
  bool give_way(Instant now);

 private:
  io::Loop& loop_;
  io::MqttOptions server_;
  Intake& intake_;
  std::unique_ptr<io::MqttClient> client_;
  Instant next_{}, until_{}, gone_at_{};
};

}  // namespace edgelog::agent
