#include "tests/sim/commands/machine.h"

namespace edgelog::sim::commanding {
namespace {

// Thermostats have a state, and blinds take steps.
commands::Settings settings_for(Stage& stage) {
  commands::Rule rule{
      command_topic,      {"thermostat-*"},
      "ams/{device}/set", {{"n", commands::NumberField{0, 1e9}}, {"level", commands::NumberField{12, 24}}},
      stage.expires,      true};
  commands::Settings settings{
      agent_name, site_name, {rule}, stage.calm ? 50 : stage.random.between(1, 20), seconds(60)};
  rule.devices = {"blind-*"};
  rule.latest = false;
  settings.rules.push_back(rule);
  return settings;
}

}  // namespace

Instant Machine::clock() const {
  const std::int64_t passed = (stage_.now - started_).value();
  return clock_at_start_ + Duration{passed + passed * drift_ppm_ / 1'000'000};
}

void Machine::later(Duration wait, std::function<void()> what) {
  stage_.after(wait, [this, run = run_, action = std::move(what)] {
    if (!up() || run != run_) return;
    action();
    if (up()) settle();
  });
}

void Machine::start() {
  if (up()) return;
  run_ = static_cast<std::int64_t>(stage_.random.next() >> 1);
  started_ = stage_.now;
  clock_at_start_ = Instant{} + stage_.between(seconds(1), seconds(100));
  drift_ppm_ = stage_.random.between(-490, 490);
  stage_.say("run {} starts", run_);
  commands::Dispatcher::Ports ports{
      [this](const uplink::CommandPoll& poll) {
        if (connected_) stage_.say("run {} polls behind offset {}", run_, poll.taken.offset.value());
        if (connected_) uplink_.poll(uplink::encode(poll));
        return connected_;
      },
      [this](const commands::Entry& entry) {
        if (!disk_full) unsynced_.push_back(entry);
        return !disk_full;
      },
      [this](const commands::Publication& one) { return away.contains(one.topic) ? "the device was away" : ""; },
      [this](std::uint64_t ticket, const commands::Publication& one, Duration left) { publish(ticket, one, left); }};
  dispatcher_.emplace(clock(), settings_for(stage_), uplink::RunId{run_}, disk.notes, std::move(ports));
  later(stage_.latency, [this] { connect(); });
  every_second();
}

void Machine::every_second() {
  later(seconds(1), [this] {
    connect();
    for (; connected_ && !disk.outbox.empty(); disk.outbox.pop_front()) uplink_.outcome(disk.outbox.front());
    dispatcher_->tick(clock());
    every_second();
  });
}

void Machine::crash() {
  if (!up()) return;
  stage_.say("run {} ends", run_);
  write(stage_.random.below(unsynced_.size() + 1));
  unsynced_.clear();
  dispatcher_.reset();
  syncing_ = false;
  armed_ = never;
  disconnect();
}

void Machine::stop() {
  later(Duration{0}, [this] { dispatcher_->stop(clock()); });
  later(seconds(1), [this] { crash(); });
}

void Machine::connect() {
  if (connected_ || stage_.now < link_down_until_) return;
  connected_ = true;
  dispatcher_->poll_again(clock());
}

void Machine::disconnect() {
  if (std::exchange(connected_, false)) uplink_.will();
}

void Machine::cut_link(Duration time) {
  stage_.say("the link is down for {} ms", to_millis(time));
  link_down_until_ = stage_.now + time;
  disconnect();
}

void Machine::heal() {
  link_down_until_ = {};
  disk_full = false;
  away.clear();
}

void Machine::hear(const Buffer& offer) {
  later(Duration{0}, [this, offer] {
    if (connected_) dispatcher_->offered(clock(), uplink::command_offer_in(offer).value());
  });
}

void Machine::called() {
  later(Duration{0}, [this] { dispatcher_->poll_again(clock()); });
}

void Machine::write(std::size_t entries) {
  for (; entries > 0; --entries, unsynced_.pop_front()) {
    const commands::Entry& entry = unsynced_.front();
    for (const auto& [key, value] : entry.notes) {
      disk.notes.erase(key);
      if (!value.empty()) disk.notes.emplace(key, value);
    }
    if (!entry.outcome) continue;
    checker_.said(entry);
    disk.outbox.push_back(*entry.outcome);
  }
}

void Machine::settle() {
  if (!unsynced_.empty() && !std::exchange(syncing_, true))
    later(stage_.strikes(Fault::slow_disk, 50) ? stage_.between(seconds(1), seconds(20)) : milliseconds(5),
          [this, entries = unsynced_.size(), stored = dispatcher_->stored()] {
            syncing_ = false;
            write(entries);
            dispatcher_->durable(clock(), stored);
          });
  const Instant deadline = dispatcher_->deadline();
  if (deadline >= armed_) return;
  armed_ = deadline;
  later(std::max(deadline - clock(), microseconds(100)), [this, deadline] {
    if (armed_ != deadline) return;
    armed_ = never;
    dispatcher_->tick(clock());
  });
}

void Machine::publish(std::uint64_t ticket, const commands::Publication& publication, Duration time_left) {
  using Kind = commands::Delivery::Kind;
  const Kind kind =
      stage_.strikes(Fault::publish_failed, 150) ? static_cast<Kind>(stage_.random.between(1, 4)) : Kind::acknowledged;
  const bool in_doubt = kind == Kind::unconfirmed || kind == Kind::cut_off;
  checker_.published({started_, disk.notes}, publication, time_left,
                     in_doubt ? stage_.random.chance(1, 2) : kind == Kind::acknowledged);
  if (kind == Kind::unheard) checker_.reached_nobody(publication);
  if (stage_.strikes(Fault::agent_crash, 20)) return later(Duration{0}, [this] { crash(); });
  if (kind == Kind::unconfirmed && stage_.random.chance(1, 2)) return;
  later(milliseconds(stage_.random.between(1, 50)),
        [=, this] { dispatcher_->delivered(clock(), ticket, {kind, "?"}); });
}

}  // namespace edgelog::sim::commanding
