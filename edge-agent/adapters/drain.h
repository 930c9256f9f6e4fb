#pragma once
// Watches an import from stdin: reports progress, waits until the cloud's log has every event, and gives the verdict.
// Loop thread.
#include <cstdint>
#include <functional>
#include <string>

#include "common/io/loop.h"
#include "edge-agent/adapters/inputs/stdin_input.h"
#include "edge-agent/adapters/mqtt_uplink.h"

namespace edgelog::agent {

class Drain {
 public:
  // `timeout`: how long to wait for the cloud after the last line, and for room before it. 0: no wait after the last
  // line, and no limit before it. `done`: called once, when the import is over.
  Drain(io::Loop& loop, const Driver& driver, const MqttUplink& uplink, const StdinInput& input, Duration timeout,
        std::function<void()> done);
  // All of stdin is durable here.
  void begin();
  // Logs the verdict, with the counts in the last line. False: an event was lost or refused, or did not arrive in time.
  bool report() const;

 private:
  std::uint64_t missing() const;
  std::string problem() const;  // why events do not get through; empty: nothing is known
  void check();
  void report_progress() const;

  const Driver& driver_;
  const MqttUplink& uplink_;
  const StdinInput& input_;
  Duration timeout_;
  std::function<void()> done_;
  std::string why_;  // problem() at the end of the waiting
  io::Alarm alarm_;
  bool reading_ = true;
  Tally checked_, reported_;  // at the last check, and the last report of progress
  Instant give_up_ = never, next_progress_{};
};

}  // namespace edgelog::agent
