#pragma once
// Proves that an orderly restart cost a subscriber nothing: its events came with QoS 1, and Mosquitto has run all the
// time, kept the session and dropped no message. Whatever is not proved stays in doubt. Pure.
//
//   connecting --session kept--> asking --fresh uptime--> told --figures fit--> proved
#include <cstdint>
#include <optional>

#include "common/base/time.h"

namespace edgelog::agent {

class RestartCheck {
 public:
  // The last run has read the server's queue until then, and all its events had QoS 1.
  void begin(WallMillis read_until);
  void subscribed(Instant now, bool session_kept);
  void received() { ++received_; }
  // An uptime that was not retained, so the server has just renewed all its figures.
  void observe_uptime(Instant now, std::int64_t uptime_s);
  void observe_drop_count() { has_drop_count_ = true; }
  // A drop, an event with QoS 0 or a lost connection. It takes back no proof.
  void doubt();
  // Call it each second. `time`: nothing while the agent does not know it.
  void review(Instant now, std::optional<WallMillis> time);

  bool wants_uptime() const { return phase_ == Phase::asking; }
  bool is_proved() const { return phase_ == Phase::proved; }

 private:
  enum class Phase : std::uint8_t { in_doubt, connecting, asking, told, proved };
  Phase phase_ = Phase::in_doubt;
  WallMillis read_until_{};
  Instant subscribed_at_{}, told_at_{};
  std::int64_t uptime_s_ = 0;
  std::uint64_t received_ = 0;
  bool has_drop_count_ = false;
};

}  // namespace edgelog::agent
