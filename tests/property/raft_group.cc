#include "tests/property/raft_group.h"

#include <algorithm>

namespace edgelog::raft {

Group::Group(std::size_t size, std::uint64_t seed, GroupFaults faults) : faults_(faults), prng_(seed) {
  for (std::size_t i = 0; i < size; ++i) {
    Replica& replica = replicas_.emplace_back();
    replica.id = NodeId{static_cast<std::int32_t>(i)};
    replica.up = false;
  }
  for (Replica& replica : replicas_) restart(replica);
}

Offset Group::end_of(const std::vector<Entry>& log, std::size_t entries) {
  return Offset{std::count_if(log.begin(), log.begin() + static_cast<std::ptrdiff_t>(entries),
                              [](const Entry& entry) { return !entry.marker; })};
}

Position Group::position(const std::vector<Entry>& log, std::size_t entries) {
  Position out{LeaderEpoch{-1}, end_of(log, entries)};
  for (std::size_t i = 0; i < entries; ++i)
    if (log[i].marker) out.epoch = log[i].epoch;
  return out;
}

Position Group::known(const std::vector<Entry>& log, LeaderEpoch epoch) {
  std::size_t entries = 0;
  while (entries < log.size() && !(log[entries].marker && log[entries].epoch > epoch)) ++entries;
  return position(log, entries);
}

std::vector<NodeId> Group::voters_of(const std::vector<Entry>& log) const {
  const auto last = std::find_if(log.rbegin(), log.rend(), [](const Entry& entry) { return entry.marker; });
  if (last != log.rend()) return last->voters;
  std::vector<NodeId> all;
  for (const Replica& each : replicas_) all.push_back(each.id);
  return all;
}

void Group::log_changed(Instant now, Replica& replica, std::vector<NodeId> voters) {
  replica.core->appended(position(replica.log, replica.log.size()));
  replica.core->set_voters(now, std::move(voters));
}

// The owner's part: Raft tells the voters only.
void Group::claim(const Replica& leader) {
  for (const Replica& each : replicas_)
    if (leader.core->leads() && !leader.core->votes(each.id))
      network_.push_back({leader.id, each.id, leader.core->claim()});
}

void Group::change_voters(Replica& leader) {
  if (!leader.up || !leader.core->leads()) return;
  std::vector<NodeId> voters = leader.core->voters();
  const NodeId other = replicas_[prng_.below(replicas_.size())].id;
  if (other == leader.id) return;
  if (std::erase(voters, other) == 0) voters.push_back(other);
  Effects effects;
  if (faults_.change_early)  // as if all had acknowledged the marker
    for (const Replica& each : replicas_)
      leader.core->fetched(each.id, {leader.core->epoch(), leader.core->committed()}, effects);
  leader.core->change_voters(now_, voters, effects);
  perform(leader, effects);
}

void Group::perform(Replica& replica, const Effects& effects) {
  if (effects.vote) {
    replica.vote = *effects.vote;
    replica.floor = replica.core->floor();
  }
  if (effects.marker) {
    const auto [first, fresh] = leaders_.emplace(*effects.marker, replica.id);
    if (!fresh) violated_ = "two leaders in an epoch";
    replica.log.push_back({true, *effects.marker, 0, replica.core->voters()});
    replica.core->appended(position(replica.log, replica.log.size()));
    std::size_t has = 0;
    for (const Entry& entry : replica.log)
      if (!entry.marker && has < committed_.size() && entry == committed_[has]) ++has;
    if (has < committed_.size()) violated_ = "a new leader lacks a committed record";
  }
  if (effects.role_changed) claim(replica);
  for (const Addressed& each : effects.messages) network_.push_back({replica.id, each.to, each.message});
  check(replica);
}

// Whatever any replica takes for committed is the same everywhere.
void Group::check(const Replica& replica) {
  std::size_t at = 0;
  const auto end = static_cast<std::size_t>(replica.core->committed().value());
  for (const Entry& entry : replica.log) {
    if (entry.marker || at == end) continue;
    if (at < committed_.size() && !(committed_[at] == entry)) violated_ = "two records are committed at one offset";
    if (at == committed_.size()) committed_.push_back(entry);
    ++at;
  }
  if (at < end) violated_ = "committed beyond the end of the log";
}

void Group::deliver() {
  if (network_.empty()) return;
  const auto pick = static_cast<std::ptrdiff_t>(prng_.below(std::min<std::size_t>(network_.size(), 4)));
  const Envelope envelope = network_[static_cast<std::size_t>(pick)];
  network_.erase(network_.begin() + pick);
  if (!linked(at(envelope.from), at(envelope.to)) || prng_.chance(faults_.lost_percent, 100)) return;
  Effects effects;
  at(envelope.to).core->receive(now_, envelope.from, envelope.message, effects);
  perform(at(envelope.to), effects);
}

// A whole exchange at once: the answer may be lost, the acknowledgement counts all the same.
void Group::fetch(Replica& follower) {
  if (!follower.up || follower.core->leads() || !follower.core->leader()) return;
  Replica& leader = at(*follower.core->leader());
  if (!linked(follower, leader) || (!faults_.fetch_before_flush && follower.durable < follower.log.size())) return;
  Effects effects;
  if (!leader.core->leads() || leader.core->epoch() != follower.core->epoch()) {
    follower.core->not_leader(now_, leader.id, effects);
    return perform(follower, effects);
  }
  const Position mine = position(follower.log, follower.log.size());
  const Position theirs = known(leader.log, mine.epoch);
  const auto cut = diverging(mine, theirs);
  if (!cut) {
    Position counted = mine;
    if (faults_.count_old_epochs) counted.epoch = leader.core->epoch();
    if (follower.observes)
      leader.core->observed(follower.id);
    else
      leader.core->fetched(follower.id, counted, effects);
    perform(leader, effects);
  }
  if (prng_.chance(faults_.lost_percent, 100)) return;
  const bool behind = !follower.observes && mine.end < leader.core->committed();
  if (behind && faults_.skips_percent > 0 && prng_.chance(faults_.skips_percent, 100)) return skip(follower);
  if (cut) {
    std::size_t keep = 0;
    std::int64_t records = 0;
    for (; keep < follower.log.size(); ++keep) {
      const Entry& entry = follower.log[keep];
      if (entry.marker ? entry.epoch > cut->epoch : records == cut->end.value()) break;
      records += entry.marker ? 0 : 1;
    }
    follower.log.resize(keep);
    follower.durable = std::min(follower.durable, keep);
    log_changed(now_, follower, voters_of(follower.log));
    return;
  }
  std::size_t from = follower.log.size();  // the same entries up to here
  const std::size_t until = std::min(leader.log.size(), from + prng_.below(4));
  for (; from < until; ++from) follower.log.push_back(leader.log[from]);
  log_changed(now_, follower, voters_of(follower.log));
  Effects committed;
  follower.core->leader_committed(leader.core->committed(), committed);
  perform(follower, committed);
}

// Logs of this model begin at 0, so the follower copies the deleted records too. Its votes must not depend on that.
void Group::skip(Replica& follower) {
  ++skips_;
  Effects effects;
  follower.core->skip(effects);
  perform(follower, effects);
  drop_log(follower);
}

void Group::damage(Replica& replica) {
  if (!replica.up || std::ranges::any_of(replicas_, &Replica::observes)) return;
  replica.floor = replica.core->floor_after_damage();
  replica.vote = {std::max(replica.vote.epoch, replica.core->log().epoch), NodeId{-1}};
  drop_log(replica);
}

void Group::drop_log(Replica& follower) {
  crash(follower);
  follower.observes = true;
  follower.log.clear();
  follower.durable = 0;
  follower.committed = {};
  if (faults_.forget_floors) follower.floor = Position{};
  restart(follower);
}

void Group::flush(Replica& replica) {
  if (!replica.up) return;
  replica.durable = replica.log.size();
  Effects effects;
  replica.core->flushed(position(replica.log, replica.log.size()), effects);
  perform(replica, effects);
  join(replica);
}

void Group::join(Replica& replica) {
  const Core& core = *replica.core;
  const bool hasty = faults_.ask_nobody && replica.observes && core.leader() && core.log().epoch == core.epoch();
  if (hasty) {  // as if it had been asked, and nothing had been lost
    replica.observes = false;
    replica.vote = {core.epoch(), *core.leader()};
    crash(replica);
    return restart(replica);
  }
  if (!core.restored()) return;
  Effects effects;
  replica.core->join(effects);
  replica.observes = false;
  perform(replica, effects);
}

void Group::lose_disk(Replica& replica) {
  for (const Replica& other : replicas_)
    if (other.observes && !other.floor) return;
  crash(replica);
  replica.log.clear();
  replica.durable = 0;
  replica.vote = {};
  replica.floor.reset();
  replica.committed = {};
  replica.observes = !faults_.forget_losses;
}

void Group::append(Replica& leader) {
  if (!leader.up || !leader.core->leads() || prng_.chance(faults_.idle_percent, 100)) return;
  leader.log.push_back({false, leader.core->epoch(), ++next_value_});
  leader.core->appended(position(leader.log, leader.log.size()));
}

void Group::crash(Replica& replica) {
  if (!replica.up) return;
  replica.up = false;
  replica.committed = replica.core->committed();
  replica.log.resize(replica.durable);
  if (faults_.drop_markers) {
    while (replica.log.size() > 1 && replica.log.back().marker) replica.log.pop_back();
    replica.durable = replica.log.size();
  }
  for (Replica& other : replicas_) {
    if (!other.up) continue;
    Effects effects;
    other.core->peer_lost(now_, replica.id, effects);
    perform(other, effects);
  }
}

void Group::restart(Replica& replica) {
  if (replica.up) return;
  replica.up = true;
  const Position log = position(replica.log, replica.log.size());
  const Saved saved{replica.vote, log, std::min(replica.committed, log.end), replica.observes, replica.floor};
  replica.core = std::make_unique<Core>(Settings{replica.id, voters_of(replica.log)}, saved, prng_.next());
  for (Replica& other : replicas_)
    if (other.id != replica.id) cut_or_heal(replica, other, cut_.contains({replica.id, other.id}));
}

void Group::cut_or_heal(Replica& a, Replica& b, bool cut) {
  for (auto [one, other] : {std::pair(&a, &b), std::pair(&b, &a)}) {
    if (cut)
      cut_.insert({one->id, other->id});
    else
      cut_.erase({one->id, other->id});
  }
  for (auto [one, other] : {std::pair(&a, &b), std::pair(&b, &a)}) {
    if (!one->up) continue;
    Effects effects;
    if (linked(*one, *other))
      one->core->peer_heard(now_, other->id, effects);
    else
      one->core->peer_lost(now_, other->id, effects);
    perform(*one, effects);
    claim(*one);
  }
}

void Group::wake_all() {
  for (Replica& replica : replicas_) {
    if (!replica.up || replica.core->deadline() > now_) continue;
    Effects effects;
    replica.core->wake(now_, effects);
    perform(replica, effects);
  }
}

void Group::step() {
  Replica& one = replicas_[prng_.below(replicas_.size())];
  Replica& other = replicas_[prng_.below(replicas_.size())];
  if (prng_.chance(faults_.crashes_per_mille, 1000)) return crash(one);
  if (faults_.losses_per_mille > 0 && prng_.chance(faults_.losses_per_mille, 1000)) return lose_disk(one);
  if (faults_.changes_per_mille > 0 && prng_.chance(faults_.changes_per_mille, 1000)) return change_voters(one);
  if (faults_.damage_per_mille > 0 && prng_.chance(faults_.damage_per_mille, 1000)) return damage(one);
  const std::uint64_t what = prng_.below(99);
  if (what < 35) return deliver();
  if (what < 60) return fetch(one);
  if (what < 75) return flush(one);
  if (what < 88) return append(one);
  if (what < 95) {
    now_ = now_ + milliseconds(prng_.between(1, 200));
    return wake_all();
  }
  if (what < 97) return restart(one);
  if (one.id != other.id) cut_or_heal(one, other, what == 97);
}

std::string Group::run(int steps) {
  for (int i = 0; i < steps && violated_.empty(); ++i) step();
  return violated_;
}

std::string Group::settle() {
  faults_.lost_percent = faults_.skips_percent = 0;
  for (Replica& replica : replicas_) restart(replica);
  for (Replica& a : replicas_)
    for (Replica& b : replicas_)
      if (a.id < b.id && cut_.contains({a.id, b.id})) cut_or_heal(a, b, false);
  const auto equal = [this] {
    return std::all_of(replicas_.begin(), replicas_.end(), [this](const Replica& each) {
      return !each.observes && each.log == replicas_.front().log &&
             each.core->committed() == end_of(each.log, each.log.size());
    });
  };
  for (int i = 0; i < 2000 && violated_.empty(); ++i) {
    now_ = now_ + milliseconds(20);
    wake_all();
    while (!network_.empty()) deliver();
    for (Replica& replica : replicas_) flush(replica);
    for (Replica& replica : replicas_) fetch(replica);
    if (i > 50 && equal()) return violated_;
  }
  return violated_.empty() ? "replicas do not become equal" : violated_;
}

}  // namespace edgelog::raft
