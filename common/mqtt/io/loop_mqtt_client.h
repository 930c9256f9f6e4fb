#pragma once
// What mqtt_client.h does over Paho, without Paho: an MQTT 5 client with a clean session that runs on the owner's Loop.
// It is for a gateway, which carries thousands of messages a second
// (docs/internals/decisions/mqtt.md). What comes is acknowledged once its handler has returned, so
// that a busy owner slows the server down instead of losing messages. `published` also tells 0x10, nobody subscribes.
#include <cstdint>
#include <memory>
#include <string>

#include "common/mqtt/io/mqtt_client.h"
#include "common/mqtt/packets.h"

namespace edgelog::io {

// Owned and called by the loop's thread; an object may be destroyed in one of its own handlers.
class LoopMqttClient {
 public:
  LoopMqttClient(Loop& loop, const MqttOptions& options, MqttHandlers handlers);
  ~LoopMqttClient();  // disconnects without sending the will; no handler runs afterwards

  void start();
  // A filter that every connection subscribes to, from this one on.
  void subscribe(std::string filter, mqtt::Qos qos = mqtt::Qos::at_least_once);
  void unsubscribe(const std::string& filter);

  // True from `connected` to `disconnected`: subscribed and able to publish.
  bool connected() const;
  // Places left in the send window.
  std::size_t places() const;
  // While held, what comes is not acknowledged, so the server soon sends nothing more.
  void hold(bool held);
  // Reads nothing, not even a PUBACK, until so many bytes wait or the connection ends. Each connection begins with 1.
  void set_read_threshold(int bytes);
  // Refused (Code::full) without a place, (Code::closed) without a connection: the caller keeps its data.
  Result<std::uint64_t> publish(const std::string& topic, Bytes payload, bool retain = false,
                                const UserProperties& properties = {});
  // At QoS 0: it takes no place, and `published` never names the ticket.
  Result<std::uint64_t> publish_unconfirmed(const std::string& topic, Bytes payload,
                                            const UserProperties& properties = {});
  // Whether a failure since the last session was the server's, as opposed to the path's.
  bool server_failed() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace edgelog::io
