// What goes wrong, and that it passes.
#include "tests/sim/cluster/world.h"

namespace edgelog::sim::cluster {

void World::draw_weather() {
  for (bool& each : weather_) each = chance(2, 3);
  // Of damage nobody knows before it is read, so another copy must not be lost meanwhile.
  flipping_ = some_broker();
  weather_[static_cast<std::size_t>(chance(1, 2) ? Fault::lost_disk : Fault::flipped_bit)] = false;
  // A partition on one broker does not survive the loss of a disk.
  if (replicas_ < 3) weather_[static_cast<std::size_t>(Fault::move)] = false;
  if (replicas_ < 3 || net_.size() > 3) weather_[static_cast<std::size_t>(Fault::succession)] = false;
  if (replicas_ == 1 || (weather(Fault::move) && chance(1, 2)))
    for (const Fault loss : {Fault::lost_disk, Fault::flipped_bit, Fault::old_disk})
      weather_[static_cast<std::size_t>(loss)] = false;
  else
    weather_[static_cast<std::size_t>(Fault::move)] = false;
  const auto survival = random_.below(3);
  for (auto& node : nodes_) {
    node->weather.sync_max = microseconds(random_.between(100, 8'000));
    node->weather.slow_syncs = weather(Fault::slow_sync) && chance(1, 2);
    if (node->weather.slow_syncs) fault(Fault::slow_sync);
    if (weather(Fault::busy) && chance(1, 2)) {
      fault(Fault::busy);
      node->weather.turn_max = microseconds(random_.between(100, 5'000));
    }
    node->weather.survival = static_cast<testing::Survival>(survival);
  }
}

void World::restart_later(Node& node) {
  if (node.machine() == resting_ || held_.contains(node.machine())) return;
  events_.after(between(10, faulty_ && chance(1, 4) ? 6'000 : 500), [this, &node] {
    if (net_.up(node.machine()) || node.machine() == resting_ || held_.contains(node.machine())) return;
    say("broker {} starts", node.id().value());
    node.start();
  });
}

void World::problem() {
  if (!faulty_) return;
  events_.after(between(20, chance(1, 3) ? 4'000 : 700), [this] { problem(); });
  if (chance(1, 10)) quiet_until_ = events_.now() + between(100, 5'000);
  Node& node = *nodes_[random_.below(nodes_.size())];
  const auto kind = static_cast<Fault>(random_.below(fault_names.size()));
  if (succession_) return;
  if (weather(kind) && node.running() && !net_.paused(node.machine())) strike(kind, node);
}

void World::strike(Fault kind, Node& node) {
  switch (kind) {
    case Fault::kill:
    case Fault::power_cut: fault(kind); return node.kill(kind == Fault::power_cut);
    case Fault::crash_within: fault(kind); return node.die_within(random_.below(60) + 1);
    case Fault::two_lose_power: return lose_power(2);
    case Fault::all_lose_power: return lose_power(net_.size());
    case Fault::clean_stop:
      if (node.stopping()) return;
      fault(kind);
      say("broker {} is told to stop", node.id().value());
      return node.stop();
    case Fault::stopped: return pause(node);
    case Fault::cut:
    case Fault::cut_one_way: return cut_off(node.machine(), kind == Fault::cut_one_way);
    case Fault::failed_sync: fault(kind); return node.fail_sync();
    case Fault::full_disk:
      fault(kind);
      say("the disk of broker {} is full", node.id().value());
      node.fill_disk(random_.below(600'000));
      return events_.after(between(100, 5'000), [&node] { node.empty_disk(); });
    case Fault::lost_disk:
    case Fault::old_disk:
    case Fault::flipped_bit: return damage_disk(kind, node);
    case Fault::succession: return begin_succession();
    case Fault::slow_disk:
    case Fault::hung_disk:
    case Fault::slow_link: return slow_down(kind, node);
    case Fault::rot:          // await_scrub()
    case Fault::at_election:  // elected()
    case Fault::move:         // move()
    case Fault::deletion:     // delete_records()
    case Fault::skip:         // watch_skips()
    case Fault::slow_sync:
    case Fault::busy: return;
  }
}

void World::lose_power(int brokers_hit) {
  fault(brokers_hit == net_.size() ? Fault::all_lose_power : Fault::two_lose_power);
  const int first = some_broker();
  for (int i = 0; i < brokers_hit; ++i) nodes_[static_cast<std::size_t>((first + i) % net_.size())]->kill(true);
}

void World::pause(Node& node) {
  fault(Fault::stopped);
  say("broker {} is stopped", node.id().value());
  net_.pause(node.machine());
  events_.after(between(100, 8'000), [this, &node] {
    if (!net_.paused(node.machine())) return;
    say("broker {} goes on", node.id().value());
    net_.resume(node.machine());
  });
}

void World::slow_down(Fault kind, Node& node) {
  fault(kind);
  say("{} at broker {}", fault_names[static_cast<std::size_t>(kind)], node.id().value());
  if (kind == Fault::slow_disk) node.weather.sync_delay = between(50, 500);
  if (kind == Fault::hung_disk) node.weather.hung = true;
  if (kind == Fault::slow_link) net_.bytes_per_second = random_.between(50'000, 500'000);
  events_.after(between(500, 8'000), [this, &node] {
    node.weather.sync_delay = {};
    node.weather.hung = false;
    net_.bytes_per_second = 0;
  });
}

void World::cut_off(int broker, bool one_way) {
  if (!net_.whole()) return;
  fault(one_way ? Fault::cut_one_way : Fault::cut);
  const int other = chance(1, 2) ? -1 : (broker + 1) % net_.size();  // -1: from all
  say("broker {} is cut off from {}{}", broker + 1, other + 1, one_way ? ", one way" : "");
  for (int each = 0; each < net_.size(); ++each) {
    if (each == broker || (other >= 0 && each != other)) continue;
    net_.cut(broker, each);
    if (!one_way) net_.cut(each, broker);
  }
  events_.after(between(100, 8'000), [this] {
    say("the network is whole");
    net_.heal();
  });
}

// One at a time. A broker with an old disk takes itself for whole until another one tells it.
bool World::may_lose_data() const { return !old_disk_ && all_vote(); }

void World::damage_disk(Fault kind, Node& node) {
  if (!may_lose_data()) return;
  if (kind == Fault::flipped_bit) {
    if (!nodes_[static_cast<std::size_t>(flipping_)]->flip_bit()) return;
    checker_.flipped = flipping_;
    return fault(kind);
  }
  if (kind == Fault::old_disk && !node.has_old_disk()) return;
  fault(kind);
  node.kill(true);
  if (kind == Fault::lost_disk) {
    node.lose_disk();
    say("broker {} has an empty disk", node.id().value());
    events_.after(between(1'000, 8'000), [this, &node] {
      if (faulty_ && weather(Fault::old_disk) && node.running()) damage_disk(Fault::old_disk, node);
    });
  } else {
    old_disk_ = true;
    node.return_disk();
    say("broker {} has an old disk again", node.id().value());
  }
}

// Most rules of replication are about leaders that die young, and those who voted for them.
void World::elected(Node& node) {
  if (faulty_ && succession_) return second_leads(node);
  if (!faulty_ || !weather(Fault::at_election) || !chance(1, 15)) return;
  fault(Fault::at_election);
  Node& victim = chance(1, 2) ? node : *nodes_[random_.below(nodes_.size())];
  if (chance(1, 2)) return victim.die_within(random_.below(12) + 1);
  events_.after(microseconds(random_.between(0, 5'000)), [&victim] { victim.kill(true); });
}

void World::calm() {
  say("no more faults");
  faulty_ = false;
  if (tiering_) tiering_->calm();
  end_succession();
  net_.bytes_per_second = 0;
  net_.heal();
  for (auto& node : nodes_) {
    node->weather.slow_syncs = node->weather.hung = false;
    node->weather.sync_delay = {};
    node->die_within(0);
    node->empty_disk();
    if (net_.paused(node->machine())) net_.resume(node->machine());
  }
}

}  // namespace edgelog::sim::cluster
