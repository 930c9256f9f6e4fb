#pragma once
// How to reach an MQTT server, and as whom.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/time.h"

namespace edgelog::io {

struct MqttWill {
  std::string topic;
  std::string payload;
  bool retain = false;
};

// Files in PEM format. The server's certificate must be signed by `ca_file` (empty: the system's certificates) and
// carry the host's name.
struct TlsOptions {
  bool on = false;
  std::string ca_file;
  std::string certificate_file, key_file;  // of this client; empty: it has none
};

struct MqttOptions {
  std::string host = "127.0.0.1";
  std::uint16_t port = 1883;
  std::string client_id;
  std::string user, password;  // empty: none
  TlsOptions tls;
  std::optional<MqttWill> will;
  Duration keep_alive = seconds(20);
  Duration backoff_min = milliseconds(200), backoff_max = seconds(10);
  Duration refused_pause = seconds(30);  // then what the server refused is subscribed to again
  std::size_t in_flight_max = 20;        // QoS 1 messages not yet PUBACKed; never above the server's Receive Maximum
};

}  // namespace edgelog::io
