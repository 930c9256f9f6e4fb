#pragma once
// How long a command may still be published. Only the server's clock and the site's steady clock take part: the age at
// the gateway, plus all the time since the site's poll that the gateway cannot account for. Pure.
#include <algorithm>
#include <cstdint>

#include "common/uplink/commands.h"

namespace edgelog::commands {

inline constexpr Duration lifetime_max = seconds(30 * 86'400);
// MQTT counts a message's expiry in whole seconds, so less than this cannot be passed on.
inline constexpr Duration time_left_min = seconds(1);

// The site's steady clock may be slow by one part in so many, which is NTP's limit.
inline constexpr std::int64_t drift_divisor = 2000;

// What is left of the command's lifetime when the gateway sends the offer. It may be negative.
inline Duration time_left_at_gateway(const uplink::CommandOffer& offer, const uplink::Command& command,
                                     Duration expires) {
  const std::int64_t longest_ms = to_millis(lifetime_max);
  const std::int64_t lifetime_ms = std::min(to_millis(expires), std::clamp<std::int64_t>(offer.wait_ms, 0, longest_ms));
  return milliseconds(lifetime_ms - std::clamp(command.age_ms, -longest_ms, longest_ms));
}

// The moment of the site's steady clock up to which the command is certainly not late.
inline Instant expires_at(Instant now, const uplink::CommandOffer& offer, Duration left_at_gateway) {
  const std::int64_t since_poll_ms = to_millis(now - offer.asked_at) + 1;
  const std::int64_t on_its_way_ms = since_poll_ms + since_poll_ms / drift_divisor + 1 - offer.held_ms;
  const std::int64_t left_ms = to_millis(left_at_gateway) - std::max<std::int64_t>(on_its_way_ms, 0);
  return now + milliseconds(left_ms - std::max<std::int64_t>(left_ms, 0) / drift_divisor - 1);
}

}  // namespace edgelog::commands
