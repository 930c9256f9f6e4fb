#pragma once
// One gateway process: the real core, which reads each of its three topics with a lag of its own.
#include <array>

#include "gateway/core/bookmarker.h"
#include "gateway/core/commands.h"
#include "tests/sim/commands/stage.h"

namespace edgelog::sim::commanding {

class Relay {
 public:
  struct Ports {
    std::function<void(const Buffer&)> offer;
    std::function<void()> call;
    std::function<void(const gateway::Handover&)> handover;
    std::function<void(const fleet::CommandOutcome&)> outcome;
  };
  Relay(Stage& stage, int index, Ports ports) : stage_(stage), index_(index), ports_(std::move(ports)) {}

  void start();
  void crash() { core_.reset(); }
  void own(bool owns);
  void twins(bool there);
  void hear(const Buffer& poll);
  void hear_will();
  // The log has grown, or has been restored.
  void log_changed();

 private:
  void later(Duration wait, std::function<void()> what);
  void settle();
  void every_second();
  void declare();
  void write_bookmark();
  void read(std::size_t which);

  Stage& stage_;
  const int index_;
  const Ports ports_;
  std::optional<gateway::Commands> core_;
  std::uint64_t life_ = 0;
  LeaderEpoch epoch_{-1};
  std::array<std::size_t, 3> read_{};  // commands, handovers, outcomes
  std::array<std::optional<Instant>, 3> read_until_{};
  gateway::Bookmarker bookmarker_;
  std::array<Instant, 3> stalled_until_{};
  Instant armed_ = never;
  bool owns_ = false, twins_ = false;
};

}  // namespace edgelog::sim::commanding
