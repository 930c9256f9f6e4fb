#pragma once
// How to reach an MQTT server, and as whom.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/base/time.h"
#include "common/mqtt/io/handshake_timeouts.h"
#include "common/net/proxy.h"
#include "common/net/tls_context.h"

namespace edgelog::io {

struct MqttWill {
  std::string topic;
  std::string payload;
  bool retain = false;
};

struct MqttOptions {
  std::string host = "127.0.0.1";
  std::uint16_t port = 1883;
  std::string client_id;
  std::string user, password;  // empty: none
  TlsOptions tls;
  std::optional<MqttWill> will;
  Duration keep_alive = seconds(20);
  Duration pong_timeout = seconds(10);  // of our own client; Paho takes keep_alive
  Duration backoff_min = milliseconds(200), backoff_max = seconds(10);
  Duration refused_pause = seconds(30);  // then what the server refused is subscribed to again
  std::size_t in_flight_max = 20;        // QoS 1 messages not yet PUBACKed; never above the server's Receive Maximum
  // How long the server needs to let all its clients in. After a failure of the server, attempts are spread over that
  // time, on top of the backoff.
  std::function<Duration()> reconnect_spread = {};
  bool skipped_spread = false;  // the first attempt follows a failure, and has not waited for its turn
  Proxy proxy = {};             // of Paho's client, only with `relayed`
  // Paho's bytes pass through a LoopbackRelay. That is needed for `proxy`, for a `host` other than tls.server_name, and
  // to tell a failure of the path from one of the server.
  bool relayed = false;
  std::size_t segment_bytes = 0;  // as in DialOptions; only with `relayed`
  // For clients that succeed each other on one link, so that each learns from the one before. Null: the client has its
  // own.
  std::shared_ptr<HandshakeTimeouts> timeouts = {};
};

}  // namespace edgelog::io
