// The cluster's life: faults, then two healed brokers that must go on alone, then all three, which must become equal.
#include "tests/sim/cluster/world.h"

#include "cloud-broker/log/names.h"
#include "common/record/transaction_marker.h"

namespace edgelog::sim::cluster {

// Any 84 seeds in a row have every combination of three to five brokers with one, two or three replicas.
World::World(std::uint64_t seed, Trace& trace)
    : random_(seed),
      trace_(trace),
      net_(events_, random_, seed % 4 != 3 ? 3 : 4 + static_cast<int>(seed % 12 == 11)),
      replicas_(static_cast<std::int16_t>(std::min<std::uint64_t>(seed % 7 + 1, 3))),
      nodes_(static_cast<std::size_t>(net_.size())) {
  net_.start(outside);
  checker_.elected = [this](Node& node) { elected(node); };
  for (int i = 0; i < net_.size(); ++i) {
    nodes_[static_cast<std::size_t>(i)] =
        std::make_unique<Node>(i, events_, net_, random_,
                               Node::Told{[this](Node& node) {
                                            checker_.observe(node);
                                            if (tiering_) tiering_->checker().observe(node);
                                            watch_skips(node);
                                          },
                                          [this](Node& node) { restart_later(node); },
                                          [this](const std::string& why) {
                                            if (checker_.failure.empty()) checker_.failure = why;
                                          },
                                          [this](const std::string& what) { say("{}", what); },
                                          [this](Node& node) { checker_.read_logs(node); }});
  }
  draw_weather();
}

void World::pass(Duration time) {
  const Instant until = events_.now() + time;
  while (checker_.failure.empty() && events_.step(until)) {
  }
}

bool World::pass_until(Duration most, const std::function<bool()>& done) {
  const Instant until = events_.now() + most;
  while (checker_.failure.empty() && events_.now() < until) {
    if (done()) return true;
    pass(milliseconds(100));
  }
  return false;
}

bool World::all_vote() const {
  return std::all_of(nodes_.begin(), nodes_.end(), [this](const auto& node) {
    return node->running() && !node->stopping() && node->cluster().problem().empty() && !node->cluster().observes() &&
           node->cluster().members().size() == nodes_.size();
  });
}

// Afterwards no damage may be left to find, and any broker may die.
void World::await_scrub() {
  fault(Fault::rot);
  quiet_until_ = never;
  pass(seconds(5));  // a pass that is under way may have missed the last flip
  Node& node = *nodes_[static_cast<std::size_t>(flipping_)];
  const auto passes = [&] { return node.running() ? node.cluster().metrics().scrub_passes.value() : 0; };
  const auto before = passes();
  checker_.expect(pass_until(seconds(120), [&] { return passes() > before && all_vote(); }), Check::progress,
                  [] { return "the scrub does not repair the damage"; });
  checker_.flipped = -1;
  node.seen.clear();  // the checker reads everything again
  quiet_until_ = events_.now();
}

std::size_t World::replicas_of(const PartitionId& partition) const {
  if (partition.topic == edgelog::broker::metadata_topic_id) return nodes_.size();
  // The internal topics have five replicas among five brokers, unless move_back() gave them three.
  const bool internal = std::ranges::none_of(topics_, [&](const auto& each) { return each.second == partition.topic; });
  if (internal && nodes_.size() == 5) {
    const auto has = [&](const auto& node) { return node->shard().store().find(partition) != nullptr; };
    if (std::ranges::all_of(nodes_, has)) return 5;
  }
  return partition.topic == topics_.at(events_topic) ? static_cast<std::size_t>(replicas_) : 3;
}

// One stays dead: everything that was sent must arrive all the same.
void World::two_of_three() {
  checker_.expect(pass_until(seconds(30), [this] { return all_vote(); }), Check::progress,
                  [] { return "a broker does not return, or does not vote again"; });
  if (weather(Fault::move)) move_back();
  if (checker_.flipped >= 0 && weather(Fault::rot)) await_scrub();
  resting_ = checker_.flipped >= 0 ? flipping_ : some_broker();
  Node& dead = *nodes_[static_cast<std::size_t>(resting_)];
  dead.kill(true);
  say("broker {} stays dead", dead.id().value());
  std::vector<std::uint64_t> commits;
  for (const auto& each : committers_) commits.push_back(each->commits);
  const auto committed = [&] {
    for (std::size_t i = 0; i < commits.size(); ++i)
      if (committers_[i]->commits == commits[i]) return false;
    return true;
  };
  checker_.expect(pass_until(seconds(20), committed), Check::progress, [] { return "no offset can be committed"; });
  if (transactions_) end_transactions();
  if (consumers_) settle_consumers();
  ending_ = true;
  if (replicas_ < 3) dead.start();  // its partitions need it
  checker_.expect(pass_until(seconds(20), [this] { return drained(); }), Check::progress,
                  [] { return "not all that was sent arrives"; });
  if (replicas_ == 3) dead.start();
}

void World::add_transactions() { transactions_.emplace(client_world()); }

ClientWorld World::client_world() {
  return {events_,
          net_,
          random_,
          checker_,
          [this](const std::string& text) { say("{}", text); },
          [this] { return events_.now() < std::max(quiet_until_, silent_until_); },
          [this](ProducerId producer) { repeat_markers(producer); }};
}

void World::repeat_markers(ProducerId producer) {
  Node& from = *nodes_[static_cast<std::size_t>(some_broker())];
  if (!from.running() || from.stopping()) return;
  for (edgelog::broker::Partition* const partition : from.shard().store().all()) {
    const Offset at = partition->producers().transactions().last_marker(producer).offset;
    const NodeId leader = from.cluster().leader(partition->id()).node;
    if (at < partition->log_start() || at >= partition->committed() || leader.value() < 0 || leader == from.id())
      continue;
    const auto read = partition->read(at, 1, true, at + 1);
    const auto marker = read.batches.empty() ? std::nullopt : record::parse_marker(read.batches);
    if (!marker) continue;
    const edgelog::broker::TransactionCall call{.kind = edgelog::broker::TransactionCall::Kind::marker,
                                                .partition = partition->id(),
                                                .producer = {marker->producer, marker->epoch},
                                                .commit = marker->commit,
                                                .coordinator_epoch = marker->coordinator_epoch,
                                                .decision = marker->decision};
    from.cluster().send(leader, {{call}, {}});
  }
}

void World::end_transactions() {
  const std::uint64_t before = transactions_->commits();
  checker_.expect(pass_until(seconds(30), [&] { return transactions_->commits() > before; }), Check::progress,
                  [] { return "no transaction commits"; });
  transactions_->stop();
}

void World::all_three() {
  const auto unfinished = [this] { return transactions_->unfinished(nodes_); };
  if (transactions_)
    checker_.expect(pass_until(seconds(30), [&] { return unfinished().empty(); }), Check::ended, unfinished);
  std::string difference;
  const bool equal = pass_until(seconds(20), [&] {
    difference = checker_.difference(nodes_, [this](const PartitionId& id) { return replicas_of(id); });
    return difference.empty();
  });
  checker_.expect(equal, Check::equal, [&] { return difference; });
  settled_ = true;
  pass(seconds(1));  // topics are looked at
  // An old copy may lack what was deleted since; no operator puts one back.
  for (auto& node : nodes_)
    if (!old_disk_) check_latest(*node);
  if (transactions_ && checker_.failure.empty()) transactions_->check_outcome(nodes_);
  checker_.check_acknowledged();
  checker_.check_sequences();
}

void World::explain() {
  for (const auto& node : nodes_) {
    if (!node->running()) continue;
    for (const auto* const partition : node->shard().store().all()) {
      const auto& cluster = node->cluster();
      const auto leader = cluster.leader(partition->id());
      say("broker {}, {}: leading {}, leader {} in epoch {}, term {}, vote {}, log epoch {}, end {}, committed {} {}",
          node->id().value(), edgelog::broker::disklog::partition_path(partition->id()),
          static_cast<int>(cluster.leading(partition->id())), leader.node.value(), leader.epoch.value(),
          partition->term().value(), partition->vote().value(), partition->position().epoch.value(),
          partition->end().value(), partition->committed().value(), partition->damage());
    }
  }
}

SeedResult World::run() {
  for (auto& node : nodes_) node->start();
  make_clients();
  pass(between(100, 3'000));
  problem();
  pass(between(2'000, chance(1, 8) ? 60'000 : 15'000));
  calm();
  if (checker_.failure.empty()) two_of_three();
  if (checker_.failure.empty()) all_three();
  if (checker_.failure.empty() && tiering_) end_tiering();
  if (checker_.failure.empty() && !tiering_ && weather(Fault::full_disk) && chance(1, 2)) fill_and_free();
  if (checker_.failure.empty() && !tiering_ && nodes_.size() > brokers) shrink();
  if (!checker_.failure.empty()) say("failed: {}", checker_.failure);
  if (!checker_.failure.empty()) explain();
  say("{} messages, {} batches", net_.messages, checker_.batches());
  SeedResult out;
  out.failure = checker_.failure;
  out.simulated = events_.now() - Instant{1'000'000'000};
  out.faults.assign(faults_.begin(), faults_.end());
  if (tiering_) out.faults.insert(out.faults.end(), tiering_->bucket().faults.begin(), tiering_->bucket().faults.end());
  out.checks.assign(checker_.checks.begin(), checker_.checks.end());
  return out;
}

}  // namespace edgelog::sim::cluster
