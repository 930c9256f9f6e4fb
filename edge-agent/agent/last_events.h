#pragma once
// Remembers the last event of keys whose next one depends on it: heartbeats, which a metered link carries only now and
// then, and states such as a door's, which may change and return within one second. It is kept in memory only, so the
// first heartbeat after a start is stored. Driver's thread.
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "common/base/time.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

class LastEvents {
 public:
  // With an interval of 0, every heartbeat is stored.
  explicit LastEvents(Duration heartbeat_interval) : heartbeat_interval_(heartbeat_interval) {}

  // Whether the message is a heartbeat, and its key's last event is one too that is younger than the interval.
  bool is_early_heartbeat(const Mapped& message, Instant now) const;
  // Whether the message is a state, and its key has reported another state at the same time of the device. It is then
  // news, even if its identity is known.
  bool is_returning_state(const Mapped& message) const;
  // Call it for every message whose events were stored.
  void stored(const Mapped& message, Instant now);

 private:
  struct Last {
    std::optional<std::uint64_t> identity;
    std::optional<WallMillis> device_time;
    Instant next_heartbeat;
  };
  const Last* find(const Mapped& message) const;

  Duration heartbeat_interval_;
  std::map<std::string, Last> by_key_;
};

}  // namespace edgelog::agent
