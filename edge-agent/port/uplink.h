#pragma once
// The way to the cloud's MQTT server as the driver uses it. Driver's thread.
#include <cstdint>
#include <limits>
#include <optional>
#include <string>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "common/uplink/site_list.h"

namespace edgelog::agent {

class Uplink {
 public:
  virtual ~Uplink() = default;
  virtual bool connected() const = 0;
  // The largest payload that the server takes. It changes only between connections.
  virtual std::int32_t payload_bytes_max() const { return std::numeric_limits<std::int32_t>::max(); }
  // QoS 1. `partition`: the user property p of a batch. Gives the ticket that handed_over() will name.
  // Code::full: no place in the send window; Code::closed: no connection.
  virtual Result<std::uint64_t> publish(const std::string& topic, Bytes payload, std::optional<std::int32_t> partition,
                                        bool retain) = 0;
  // The same for a heartbeat or the state, which carry other properties.
  virtual Result<std::uint64_t> announce(const std::string& topic, Bytes payload, const uplink::Properties&,
                                         bool retain) {
    return publish(topic, payload, std::nullopt, retain);
  }
  // When the newest danger began that the log has not acknowledged; nothing: there is none. It must not call the
  // driver.
  virtual void set_danger(std::optional<Instant>) {}
};

}  // namespace edgelog::agent
