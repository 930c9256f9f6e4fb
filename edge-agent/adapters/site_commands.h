#pragma once
// Performs what edge-agent/commands decides: polls and offers go over the uplink, notes and outcomes into the agent's
// log, and commands to the outlets. It exists only at a site whose file has a [[command]] table. Loop thread.
#include <array>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "common/base/metrics.h"
#include "edge-agent/adapters/command_outlet.h"
#include "edge-agent/agent/driver.h"
#include "edge-agent/mapping/input_notes.h"

namespace edgelog::agent {

class SiteCommands final : private Inlet {
 public:
  struct Ports {
    Driver& driver;
    std::function<void(Instant)> wake_at;  // calls tick() then; the latest wins
    std::function<std::unique_ptr<CommandOutlet>(const std::string& input, CommandOutlet::Handlers)> open_outlet;
  };
  // `rows`: what the agent's log holds. `seed`: from the system's randomness. Call tick() next.
  SiteCommands(commands::Settings settings, const InputRows& rows, std::uint64_t seed, Ports ports);
  ~SiteCommands() override;

  // Also about once a second.
  void tick();
  void stop();
  bool idle() const { return dispatcher_.idle(); }
  // Why commands cannot be carried out; empty: they can.
  std::string problem() const;
  std::string held_up() const { return dispatcher_.held_up(); }
  MetricList metrics() const;

 private:
  void durable(std::uint64_t entries) override;
  void confirm(std::string_view, std::string_view, std::int64_t) override {}
  void resume() override;

  commands::Dispatcher::Ports dispatcher_ports();
  bool store(const commands::Entry& entry);
  bool store_outcome(const commands::Entry& entry, const std::string& notes);
  void settle();
  Instant now() const { return ports_.driver.now().now; }

  const Ports ports_;
  InputNotes notes_;
  std::map<std::string, std::unique_ptr<CommandOutlet>> outlets_;  // by input
  commands::Dispatcher dispatcher_;
  std::uint64_t awaited_ = 0;  // the driver will say when so many entries are durable
  bool lacks_room_ = false;
  std::array<Counter, 5> outcomes_;  // by fleet::Fate
};

}  // namespace edgelog::agent
