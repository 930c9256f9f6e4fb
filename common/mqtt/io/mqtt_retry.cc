#include "common/mqtt/io/mqtt_retry.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "common/base/backoff.h"
#include "common/io/loop.h"
#include "common/mqtt/io/mqtt_errors.h"

namespace edgelog::io {
namespace {
constexpr Duration short_session = seconds(10);
constexpr std::uint32_t short_sessions_max = 3;
constexpr Duration large_crowd = seconds(10), timeout_out_of_turn = seconds(3);
// An urgent client needs a second to find the server back, and another to get its topics from a gateway.
constexpr Duration head_start_max = milliseconds(2500);
}  // namespace

MqttRetry::MqttRetry(const MqttOptions& options)
    : options_(options),
      chance_(static_cast<std::uint64_t>(boottime_now().value()) ^ static_cast<std::uint64_t>(::getpid()) << 40) {}

void MqttRetry::ready(Instant now) {
  ready_at_ = now;
  unexplained_ = server_failed_ = false;
}

bool MqttRetry::was_short(Instant now) const { return ready_at_ != never && now - ready_at_ < short_session; }

// Mosquitto 2.0 ends the older of two sessions of one client id without a word; both clients come back, and end each
// other's session without end. A firewall that cuts each connection looks the same from here.
std::string MqttRetry::lost(Instant now) const {
  const bool again = was_short(now) && short_sessions_ + 1 >= short_sessions_max;
  return again ? sessions_cut(options_) : not_connected(options_, "connection lost");
}

// A server that was just starting answers the second time; one that speaks something else never does.
std::string MqttRetry::failed(const std::string& found) {
  if (!found.empty()) return not_connected(options_, found);
  const bool again = std::exchange(unexplained_, true);
  return not_connected(
      options_, again ? "the server does not answer as an MQTT server: check the port" : "the connection failed");
}

Duration MqttRetry::spread() const { return options_.reconnect_spread ? options_.reconnect_spread() : Duration{0}; }

// A short spread is soon over, so nobody needs a long head start.
Duration MqttRetry::head_start() const { return server_failed_ ? std::min(spread(), head_start_max) : Duration{0}; }

// If the server's own network was down, all clients come without a turn. Those that leave early spare it the costly
// half of a handshake that would end too late anyway.
Instant MqttRetry::give_up_at(Instant now) const {
  return skipped_spread() && spread() > large_crowd ? now + timeout_out_of_turn : never;
}

// While clients come faster than Mosquitto can serve them, each handshake waits for many others. Those that left would
// waste that work, and come again as fast.
Instant MqttRetry::extended_deadline(Instant now) const {
  return skipped_spread() ? Instant{} : now + Duration{2 * spread().value()};
}

Instant MqttRetry::over(Instant now, Culprit culprit) {
  if (ready_at_ != never) {
    short_sessions_ = was_short(now) ? short_sessions_ + 1 : 0;
    if (short_sessions_ < short_sessions_max) failures_ = 0;
    ready_at_ = never;
  }
  // Each client keeps its place in the round, so the server gets the same even rate whenever it comes back. A full
  // listen backlog is silent and soon has room again, so silence earns one more try in the same round.
  second_try_ = server_failed_ && culprit == Culprit::path && !second_try_;
  const Duration least{server_failed_ ? spread().value() / (second_try_ ? 10 : 1) : 0};
  const bool takes_place = !server_failed_ && culprit == Culprit::server;
  const Duration place{takes_place ? chance_.between(0, spread().value()) : 0};
  server_failed_ = server_failed_ || takes_place;
  const std::int64_t ceiling = backoff_pause(options_.backoff_min, failures_++, options_.backoff_max).value();
  return now + place + std::max(least, Duration{chance_.between(ceiling / 2, ceiling)});
}

}  // namespace edgelog::io
