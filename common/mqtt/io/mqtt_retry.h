#pragma once
// When an MQTT client connects again, and what it says of connections that ended without a reason.
#include <cstdint>
#include <string>

#include "common/base/prng.h"
#include "common/base/time.h"
#include "common/mqtt/io/mqtt_options.h"

namespace edgelog::io {

// What a failure points to. A server that closes, refuses or stalls does so to all its clients, which then come back
// together. Silence or a reset is most likely one client's own link.
enum class Culprit : std::uint8_t { server, path };

inline constexpr const char* slow_handshake = "the handshake is slow, so the server may be busy with other sites";

class MqttRetry {
 public:
  explicit MqttRetry(const MqttOptions& options);

  void ready(Instant now);

  // Why a session ended of which the server said nothing.
  std::string lost(Instant now) const;

  // Why an attempt failed. `found`: what was found wrong with the address, if anything.
  std::string failed(const std::string& found);

  // The session or attempt is over; the next one may begin at the result.
  Instant over(Instant now, Culprit culprit = Culprit::server);
  // How long an attempt that has its TCP connection waits before the handshake. A server that has just come back is
  // then free for clients with urgent news, which do not wait.
  Duration head_start() const;
  // When to give up an attempt that reached the server at `now`; never: the usual timeout holds.
  Instant give_up_at(Instant now) const;
  // Until when such an attempt outlasts the usual timeout, since it has waited for its turn in a crowd.
  Instant extended_deadline(Instant now) const;
  bool server_failed() const { return server_failed_; }  // since the last session began

 private:
  bool was_short(Instant now) const;
  bool skipped_spread() const { return (failures_ > 0 || options_.skipped_spread) && !server_failed_; }
  Duration spread() const;

  const MqttOptions& options_;
  Prng chance_;
  Instant ready_at_ = never;          // of the present session
  std::uint32_t short_sessions_ = 0;  // in a row
  std::uint32_t failures_ = 0;
  bool server_failed_ = false;
  bool second_try_ = false;   // of this round
  bool unexplained_ = false;  // an attempt failed, and nothing was found wrong
};

}  // namespace edgelog::io
