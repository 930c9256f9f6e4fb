#pragma once
// An MQTT v5 client over Eclipse Paho. Paho's threads only copy a message and post it: every handler
// runs on the owner's Loop. Paho's own buffers, persistence and sendWhileDisconnected stay off; a
// durable log is the only queue. Sessions start clean and expire at once. Reconnects by itself with
// jittered backoff; subscriptions are made again at each connect, before `connected` is called.
//
// It keeps to the limits that the server announces (server_limits.h). An MQTT acknowledgement (`published`) frees a
// place in the send window and means nothing else.
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/io/loop.h"
#include "common/mqtt/io/mqtt_options.h"
#include "common/mqtt/server_limits.h"

namespace edgelog::io {

struct PathSigns;
struct Transfer;

// Of what comes in, the first user_properties_max: a packet has room for hundreds of thousands.
using UserProperties = std::vector<std::pair<std::string, std::string>>;
inline constexpr std::size_t user_properties_max = 16;

struct MqttMessage {
  std::string topic;
  Buffer payload;
  UserProperties properties;
  bool retained = false;   // a snapshot of state, not a new event
  bool duplicate = false;  // DUP flag
};

struct MqttHandlers {
  std::function<void()> connected;
  // Also each failed attempt. `reason`: a sentence with address, cause and remedy; the same as long as that is the
  // same.
  std::function<void(const std::string& reason)> disconnected;
  std::function<void(MqttMessage)> message;  // never before `connected`
  // PUBACK's reason code for the ticket that publish() gave: 0, or a refusal (0x80 and above). Not called
  // for what was in flight when the connection broke. 0x10, nobody subscribes, comes as 0: Paho C 1.3.12
  // hands reason codes on for failures only. That no gateway is there shows in answers that do not come.
  std::function<void(std::uint64_t ticket, int reason)> published;
  // Whenever that changes once all are answered, and after `connected`: the subscriptions that the server refuses,
  // in a sentence and each; empty: none any more. They are asked for again after refused_pause.
  std::function<void(const std::string& which, const std::vector<std::string>& filters)> refused;
};

// Between Paho's thread and the loop. Paho acknowledges whatever its callback does, so messages beyond this are gone,
// as they are when Mosquitto's own queue overflows.
inline constexpr std::size_t inbox_bytes_max = 64u << 20;

// Owned and called by the loop's thread; an object may be destroyed in one of its own handlers.
class MqttClient {
 public:
  MqttClient(Loop& loop, MqttOptions options, MqttHandlers handlers);
  ~MqttClient();  // disconnects without sending the will; no handler runs afterwards

  void start();
  // A filter that every connection subscribes to, now and later.
  void subscribe(std::string filter, int qos = 1);
  void unsubscribe(const std::string& filter);
  // The present or next attempt goes ahead now, without waiting for its turn or leaving others a head start.
  void hurry();

  // True from `connected` to `disconnected`: subscribed and able to publish.
  bool connected() const;
  // Places left in the send window.
  std::size_t places() const;
  // Refused (Code::full) without a place, (Code::closed) without a connection: the caller keeps its data. A message
  // above the server's packet limit is not sent, and `published` tells 0x95. Without QoS 1 at the server, `published`
  // only says that the message was written.
  Result<std::uint64_t> publish(const std::string& topic, Bytes payload, bool retain = false,
                                const UserProperties& properties = {}, int qos = 1);
  // At QoS 0: it takes no place, and `published` never names the ticket. Code::invalid: above the packet limit.
  Result<std::uint64_t> publish_unconfirmed(const std::string& topic, Bytes payload,
                                            const UserProperties& properties = {}, bool retain = false);

  const mqtt::ServerLimits& limits() const;  // of the latest connection
  // Whether a failure since the last session was the server's, as opposed to the path's. Without
  // MqttOptions::relayed, every failure counts as the server's.
  bool server_failed() const;
  bool reached_server() const;  // The latest attempt has begun a handshake.
  // If this connection followed a failure of the server: until when that may be busy with its other clients.
  Instant crowded_until() const;
  Transfer transfer() const;     // zero without MqttOptions::relayed
  PathSigns path_signs() const;  // likewise; in `disconnected`, those of the connection that has ended
  // When this connection ends, the kernel drops what it has not delivered. It needs MqttOptions::relayed.
  void discard_unsent();

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace edgelog::io
