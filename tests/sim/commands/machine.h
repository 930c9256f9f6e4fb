#pragma once
// The box at the site: the real dispatcher on a disk that loses what is not synced, with a steady clock that drifts and
// starts anywhere. The agent's log, which the edge simulator covers, is an outbox here.
#include <deque>
#include <set>

#include "tests/sim/commands/checker.h"

namespace edgelog::sim::commanding {

struct Disk {
  commands::Notes notes;
  std::deque<fleet::CommandOutcome> outbox;
};

class Machine {
 public:
  struct Uplink {
    std::function<void(const Buffer&)> poll;
    std::function<void()> will;
    std::function<void(const fleet::CommandOutcome&)> outcome;
  };
  Machine(Stage& stage, Checker& checker, Uplink uplink)
      : stage_(stage), checker_(checker), uplink_(std::move(uplink)) {}

  void start();
  void crash();
  void stop();  // as on SIGTERM
  void cut_link(Duration time);
  void heal();
  bool up() const { return dispatcher_.has_value(); }
  bool connected() const { return connected_; }
  void hear(const Buffer& offer);
  void called();

  Disk disk;
  std::set<std::string> away;  // MQTT topics of devices
  bool disk_full = false;

 private:
  Instant clock() const;
  // Runs `what` on this run's dispatcher after the wait, unless the run has ended.
  void later(Duration wait, std::function<void()> what);
  void settle();
  void every_second();
  void connect();
  void disconnect();
  void write(std::size_t entries);
  void publish(std::uint64_t ticket, const commands::Publication& publication, Duration time_left);

  Stage& stage_;
  Checker& checker_;
  const Uplink uplink_;
  std::optional<commands::Dispatcher> dispatcher_;
  std::int64_t run_ = 0, drift_ppm_ = 0;
  Instant started_{}, clock_at_start_{}, armed_ = never, link_down_until_{};
  std::deque<commands::Entry> unsynced_;
  bool syncing_ = false, connected_ = false;
};

}  // namespace edgelog::sim::commanding
