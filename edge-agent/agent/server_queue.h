#pragma once
// Decides whose messages a site's Mosquitto has dropped. It tells one sum for all its clients, every ten seconds by
// default, and only when the sum has changed. Pure.
#include <cstdint>
#include <optional>

#include "common/base/time.h"

namespace edgelog::agent {

class ServerQueue {
 public:
  struct Drop {
    bool is_certain = false;      // It is this input's loss. Otherwise it only may be.
    std::optional<Instant> from;  // Nothing: since the agent's last run.
    Instant until;
    std::int64_t count = 0;  // of all clients
  };

  // Another client's queue overflows all the time, so a rise proves less.
  bool others_drop(Instant now) const;
  void assume_others_drop(Instant now) { others_dropped_at_ = now; }
  // The server has queued for this input until `now`, since it was away or held up.
  void waited(std::optional<Instant> from, Instant now);
  void received(Instant now, std::uint64_t messages);
  void dropped(Instant now, std::uint64_t count);
  // The result comes a moment after the sum, which may overtake the queue. Nothing: no drop concerns this input.
  std::optional<Drop> attribute_drop(Instant now, bool is_last_call = false);

 private:
  struct Rush {
    std::optional<Instant> from;
    Instant until;
    std::uint64_t messages = 0;
  };
  std::optional<Rush> wait_, burst_;
  Rush second_{};  // the messages of the present second
  std::uint64_t dropped_ = 0;
  Instant dropped_at_{};
  std::optional<Instant> others_dropped_at_;
};

}  // namespace edgelog::agent
