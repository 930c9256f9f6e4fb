#pragma once
// What an MQTT server announces in its CONNACK (MQTT 5, 3.2.2.3), and what follows from it for a client. A server
// disconnects a client that exceeds one of these, so both of our clients check each packet here first. Pure.
//
// Topic aliases need no rule: our clients send none, and announce that they take none.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "common/mqtt/frame.h"
#include "common/mqtt/properties.h"

namespace edgelog::mqtt {

struct ServerLimits {
  std::size_t packet_bytes_max = packet_bytes_limit;
  std::size_t receive_maximum = 65'535;
  bool qos_1 = true, retain = true, wildcards = true, shared_subscriptions = true;
  std::optional<Duration> keep_alive, session_expiry;  // set if the server overrules the client

  static ServerLimits from(const Properties& connack);

  // Whether a PUBLISH at QoS 1 fits into a packet. `property_bytes` is the size of the encoded properties.
  bool fits(std::string_view topic, std::size_t property_bytes, std::size_t payload_bytes) const;
  // The reason code with which the server would refuse this filter, or 0.
  std::uint8_t refusal_of(std::string_view filter) const;
  // The filters, in groups that each fit into one SUBSCRIBE and have at most `count_max` members.
  std::vector<std::vector<std::string>> subscribe_packets(const std::vector<std::string>& filters,
                                                          std::size_t count_max) const;
  // What a client that asked for this session expiry does without, in a sentence; empty if it lacks nothing.
  std::string shortfall(Duration wanted_expiry) const;
};

// How a client's will is sent. A server that has no QoS 1 or no retained messages refuses a will that needs them, and
// announces no limits then.
struct WillStrength {
  bool qos_1 = true, retain = true;
  // Gives up what CONNACK's reason code objects to. False if that changes nothing.
  bool weaken(int reason);
};

// "reason 0x87: not authorised; ...", for a reason code in a SUBACK or PUBACK.
std::string refusal_text(int reason);

}  // namespace edgelog::mqtt
