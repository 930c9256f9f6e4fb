#include "tests/sim/commands/commands.h"

#include "tests/sim/commands/machine.h"
#include "tests/sim/commands/relay.h"

namespace edgelog::sim::commanding {
namespace {

constexpr std::array<const char*, 4> device_names{"thermostat-1", "thermostat-2", "blind-1", "blind-2"};
// Longer than a delayed message, a pulse and the backoffs of polls and offers together.
constexpr Duration recovery_time = seconds(300);

class Building {
 public:
  Building(std::uint64_t seed, Trace& trace) : stage_(seed, trace) {
    for (int i = 0; i < 2; ++i) {
      machines_.emplace_back(stage_, checker_, machine_uplink());
      relays_.emplace_back(stage_, i, relay_ports());
    }
  }

  SeedResult run() {
    stage_.say("plan: expires {} s, the topic waits {} s, latency {} ms", to_millis(stage_.expires) / 1000,
               to_millis(stage_.log.topic.wait) / 1000, to_millis(stage_.latency));
    relays_[0].own(true);
    start_all();
    pass(seconds(5));
    every(seconds(stage_.random.between(2, 10)), [this] { send_some(); });
    every(seconds(20), [this] { start_all(); });
    site_faults();
    cloud_faults();
    pass(seconds(stage_.random.between(200, 600)));
    heal();
    pass(recovery_time);
    for (const char* device : device_names) {
      send(device, 18, Duration{0}, true);
      pass(seconds(5));  // At the lowest rate, the last of four could expire while it waits for its turn.
    }
    pass(stage_.log.topic.wait);
    pass(seconds(120));
    if (stage_.failure.empty()) checker_.finish();
    return {stage_.failure, stage_.now - Instant{}, stage_.faults, stage_.checks};
  }

 private:
  Machine::Uplink machine_uplink() {
    const auto poll = [this](const Buffer& bytes) {
      stage_.carry([this, bytes] {
        for (Relay& relay : relays_) relay.hear(bytes);
      });
    };
    const auto will = [this] {
      stage_.after(stage_.random.chance(1, 2) ? stage_.latency : seconds(30), [this] {
        if (std::ranges::any_of(machines_, &Machine::connected)) return;
        for (Relay& relay : relays_) relay.hear_will();
      });
    };
    return {poll, will, [this](const fleet::CommandOutcome& outcome) { append(outcome); }};
  }

  Relay::Ports relay_ports() {
    const auto to_site = [this](const std::function<void(Machine&)>& what) {
      for (Machine& machine : machines_)
        if (machine.connected()) stage_.carry([&machine, what] { what(machine); });
    };
    const auto handover = [this](const gateway::Handover& one) {
      stage_.say("handover to run {} through offset {}", one.holder.run.value(), one.through.offset.value());
      checker_.handed(one);
      stage_.log.handovers.push_back(one);
      log_changed();
    };
    return {[to_site](const Buffer& offer) { to_site([offer](Machine& machine) { machine.hear(offer); }); },
            [to_site] { to_site(&Machine::called); }, handover,
            [this](const fleet::CommandOutcome& outcome) { append(outcome); }};
  }

  void append(const fleet::CommandOutcome& outcome) {
    stage_.say("the log has {}", fleet::outcome_json(outcome));
    checker_.logged(outcome);
    stage_.log.outcomes.push_back(outcome);
    log_changed();
  }

  void log_changed() {
    for (Relay& relay : relays_) relay.log_changed();
  }

  void send(const std::string& device, int level, Duration clock_error, bool must_arrive) {
    Log& log = stage_.log;
    const std::string number = std::to_string(checker_.next_number());
    const gateway::LoggedCommand command{
        {command_topic, log.topic.epoch, Offset{std::ssize(log.commands)}, stage_.wall() + clock_error},
        fmt::format("{}/{}", site_name, device),
        fmt::format(R"({{"n":{},"level":{}}})", number, level),
        {"correlation-id", number}};
    stage_.say("a service sends {} {} at offset {}", command.key, command.value, command.id.offset.value());
    checker_.sent(command, level >= 12 && level <= 24 && std::ranges::count(device_names, device) > 0, must_arrive);
    log.commands.push_back(command);
    log_changed();
  }

  void send_some() {
    for (auto left = stage_.random.chance(1, 10) ? stage_.random.between(2, 12) : 1; left > 0; --left) {
      std::string device = device_names.at(stage_.random.below(device_names.size()));
      if (stage_.strikes(Fault::not_allowed, 30)) device = stage_.random.chance(1, 2) ? "lock-1" : "blind-+";
      const int level = stage_.strikes(Fault::not_allowed, 30) ? 25 : 18;
      const Duration error =
          stage_.strikes(Fault::sender_clock, 50) ? stage_.between(seconds(-60), seconds(20)) : Duration{};
      send(device, level, error, stage_.calm);
    }
  }

  void site_faults() {
    Machine& box = machines_[0];
    every(seconds(60), Fault::link_reset, [&] { box.cut_link(stage_.between(Duration{0}, seconds(90))); });
    every(seconds(60), Fault::agent_crash, [&] { restart(box); });
    every(seconds(150), Fault::agent_stop, [&] { box.stop(); });
    every(seconds(40), [&] { image_ = box.disk; });
    every(seconds(80), Fault::image_restored, [&] { restart(box, image_); });
    every(seconds(200), Fault::box_replaced, [&] { restart(box, Disk{}); });
    every(seconds(150), Fault::full_disk, [&] {
      box.disk_full = true;
      stage_.after(seconds(stage_.random.between(1, 40)), [&box] { box.disk_full = false; });
    });
    every(seconds(40), Fault::device_away, [&] {
      const std::string topic = fmt::format("ams/{}/set", device_names.at(stage_.random.below(device_names.size())));
      box.away.insert(topic);
      stage_.after(seconds(stage_.random.between(1, 60)), [&box, topic] { box.away.erase(topic); });
    });
    if (stage_.random.chance(1, 4)) every(seconds(150), Fault::twins, [this] { set_twins(!twins_); });
  }

  void cloud_faults() {
    every(seconds(60), Fault::gateway_crash, [this] {
      Relay& relay = relays_[stage_.random.below(2)];
      relay.crash();
      stage_.after(seconds(stage_.random.between(0, 10)), [&relay] { relay.start(); });
    });
    every(seconds(50), Fault::shard_moved, [this] {
      const auto owners = stage_.random.between(1, 3);
      relays_[0].own(owners != 2);
      relays_[1].own(owners != 1);
    });
    every(seconds(40), Fault::handovers_deleted, [this] {
      stage_.log.handovers_start = stage_.log.handovers.size();
      stage_.say("the first {} handovers are deleted", stage_.log.handovers_start);
    });
    every(seconds(60), [this] { backup_ = stage_.log; });
    every(seconds(250), Fault::log_restored, [this] {
      stage_.say("the log is restored to {} commands", backup_.commands.size());
      backup_.topic.epoch = LeaderEpoch{stage_.log.topic.epoch.value() + 1000};
      stage_.log = backup_;
      checker_.restored();
    });
  }

  void restart(Machine& machine, std::optional<Disk> disk = {}) {
    machine.crash();
    if (disk) stage_.say("its disk is replaced by one with {} notes", disk->notes.size());
    if (disk) machine.disk = std::move(*disk);
    stage_.after(stage_.between(Duration{0}, seconds(10)), [&machine] { machine.start(); });
  }

  // The clone runs for a while before the gateways notice it.
  void set_twins(bool there) {
    twins_ = there;
    checker_.twins(false);
    machines_[1].crash();
    machines_[1].disk = machines_[0].disk;
    if (there) machines_[1].start();
    stage_.after(there ? seconds(stage_.random.between(1, 40)) : Duration{0}, [this] {
      stage_.say("known as twins: {}", twins_);
      checker_.twins(twins_);
      for (Relay& relay : relays_) relay.twins(twins_);
    });
  }

  void start_all() {
    machines_[0].start();
    for (Relay& relay : relays_) relay.start();
  }

  void heal() {
    stage_.say("--- healed");
    stage_.healed = true;
    if (twins_) set_twins(false);
    machines_[0].heal();
    stage_.after(seconds(5), [this] { start_all(); });
  }

  // Runs `what` again and again, at random times with this mean, until all is healed.
  void every(Duration mean, std::function<void()> what) {
    stage_.after(stage_.between(Duration{1}, Duration{2 * mean.value()}), [this, mean, action = std::move(what)] {
      if (stage_.healed) return;
      action();
      every(mean, action);
    });
  }
  void every(Duration mean, Fault fault, std::function<void()> what) {
    every(mean, [this, fault, action = std::move(what)] {
      if (stage_.strikes(fault)) action();
    });
  }

  void pass(Duration time) {
    for (const Instant end = stage_.now + time; stage_.step(end);) {
    }
  }

  Stage stage_;
  Checker checker_{stage_};
  std::deque<Machine> machines_;  // the second one is the twin
  std::deque<Relay> relays_;
  Disk image_;
  Log backup_ = stage_.log;
  bool twins_ = false;
};

}  // namespace

const std::vector<std::string>& fault_names() {
  static const std::vector<std::string> names{"message lost",
                                              "message repeated",
                                              "message delayed",
                                              "link reset",
                                              "agent crashed",
                                              "agent stopped",
                                              "older image restored",
                                              "box replaced",
                                              "twins",
                                              "slow disk",
                                              "full disk",
                                              "device away",
                                              "publish failed",
                                              "gateway crashed",
                                              "shard moved",
                                              "gateway lags",
                                              "write failed",
                                              "log restored",
                                              "sender's clock wrong",
                                              "command not allowed",
                                              "handovers deleted"};
  return names;
}

const std::vector<std::string>& check_names() {
  static const std::vector<std::string> names{"published at most once",
                                              "published in order",
                                              "never late",
                                              "no history",
                                              "only what the site allows",
                                              "on disk before published",
                                              "twins carry out nothing",
                                              "the outcome is true",
                                              "each command has an outcome",
                                              "without faults it arrives"};
  return names;
}

Kind kind() {
  return {"commands", fault_names(), check_names(),
          [](std::uint64_t seed, Trace& trace) { return Building(seed, trace).run(); }};
}

}  // namespace edgelog::sim::commanding
