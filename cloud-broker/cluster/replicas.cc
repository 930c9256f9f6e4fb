#include "cloud-broker/cluster/replicas.h"

#include <algorithm>
#include <utility>

#include "cloud-broker/partition/partition_log.h"
#include "common/base/assert.h"

namespace edgelog::broker::cluster {

namespace {
constexpr std::size_t raft_items_max = 10'000;  // of one message
constexpr std::size_t early_max = 10'000;

std::optional<raft::Position> saved_floor(const Partition& partition) {
  const disklog::VoteFloor& floor = partition.vote_floor();
  return floor.set ? std::optional(raft::Position{floor.epoch, floor.end}) : std::nullopt;
}

void save_vote(Partition& partition, const raft::Vote& vote, const std::optional<raft::Position>& floor) {
  // After a crash it votes for nobody else in this epoch, so the candidate need not be stored.
  if (floor)
    partition.note_vote(vote.epoch, observer, {true, floor->epoch, floor->end});
  else
    partition.note_vote(vote.epoch, vote.candidate);
}

// A catch-up with the bucket begins a compacted log again below its committed end. The core keeps what it knew of the
// old log, until log_replaced() makes a new one.
bool is_being_replaced(const Replica& replica) {
  return replica.truncating() && replica.partition->end() < replica.core.committed();
}
}  // namespace

Replicas::Replicas(Store& store, NodeId self, std::uint64_t seed, Events events)
    : store_(store), self_(self), prng_(seed), events_(std::move(events)) {}

// Before there were clusters, markers named nobody.
std::vector<NodeId> Replicas::voters_of(const disklog::EpochStart& marker) const {
  return marker.voters.empty() ? std::vector<NodeId>{self_} : marker.voters;
}

void Replicas::update(Replica& replica) {
  if (is_being_replaced(replica)) return;
  const LogPosition position = replica.partition->position();
  const bool other_marker = position.epoch != replica.core.log().epoch;
  replica.core.appended(to_raft(position));
  if (other_marker && position.epoch.value() >= 0)
    replica.core.set_voters(now_, voters_of(replica.partition->epochs().back()));
}

void Replicas::open(Instant now, Partition& partition, std::vector<NodeId> voters) {
  now_ = now;
  const bool whole = partition.damage().empty();
  if (!whole && partition.vote() != observer) partition.note_vote(partition.term(), observer);
  const bool observes = partition.vote() == observer;
  const auto epochs = partition.epochs();
  if (whole && !epochs.empty()) voters = voters_of(epochs.back());
  const raft::Saved saved{{partition.term(), observes ? NodeId{-1} : partition.vote()},
                          whole ? to_raft(partition.flushed_position()) : no_log,
                          whole ? partition.committed() : no_log.end,
                          observes,
                          saved_floor(partition)};
  if (observes) observers_.insert(partition.id());
  raft::Core core({self_, std::move(voters)}, saved, prng_.next());
  partition.set_leading(false);
  auto& replica = replicas_[partition.id()];
  ASSERT(!replica);
  replica = std::make_unique<Replica>(partition, std::move(core));
  touched_.insert(partition.id());
  if (replica->core.deadline() != never) deadlines_.emplace(replica->core.deadline(), partition.id());
  // The preferred leader first, or this replica would plan to stand before it.
  std::vector<NodeId> peers(heard_.begin(), heard_.end());
  std::ranges::stable_sort(peers, {}, [&](NodeId peer) { return std::ranges::find(replica->core.voters(), peer); });
  for (const NodeId peer : peers)
    step(*replica, [&](raft::Core& raft, raft::Effects& out) { raft.peer_heard(now, peer, out); });
  const auto early = early_.extract(partition.id());
  if (!early.empty()) {
    for (const auto& [from, message] : early.mapped())
      step(*replica, [&, from = from, &message = message](raft::Core& raft, raft::Effects& out) {
        raft.receive(now, from, message, out);
      });
  }
  events_.turn_soon();
}

std::unique_ptr<Replica> Replicas::remove(const PartitionId& id) {
  const auto found = replicas_.find(id);
  if (found == replicas_.end()) return nullptr;
  deadlines_.erase({found->second->core.deadline(), id});
  committed_.erase(id);
  changed_.erase(id);
  observers_.erase(id);
  led_.erase(id);
  touched_.insert(id);
  return std::move(replicas_.extract(found).mapped());
}

Replica* Replicas::find(const PartitionId& id) {
  const auto found = replicas_.find(id);
  return found != replicas_.end() ? found->second.get() : nullptr;
}

void Replicas::heard(Instant now, NodeId peer) {
  now_ = now;
  heard_.insert(peer);
  for (auto& [id, replica] : replicas_)
    step(*replica, [&](raft::Core& core, raft::Effects& out) { core.peer_heard(now, peer, out); });
}

void Replicas::lost(Instant now, NodeId peer) {
  heard_.erase(peer);
  for (auto& [id, replica] : replicas_)
    step(*replica, [&](raft::Core& core, raft::Effects& out) { core.peer_lost(now, peer, out); });
}

void Replicas::receive(Instant now, NodeId from, const VotesRequest& votes) {
  now_ = now;
  for (const auto& item : votes.items) {
    Replica* const replica = find(item.partition);
    if (replica == nullptr) {
      if (item.message.kind == prefer_notice || item.message.kind == settled_notice) continue;
      if (early_.size() >= early_max) early_.clear();  // of partitions that were deleted
      early_[item.partition][from] = item.message;
      continue;
    }
    step(*replica, [&](raft::Core& core, raft::Effects& out) { core.receive(now, from, item.message, out); });
  }
}

void Replicas::flushed(std::span<Partition* const> partitions) {
  for (Partition* const partition : partitions) {
    Replica* const replica = find(partition->id());
    if (replica == nullptr || !partition->damage().empty() || is_being_replaced(*replica)) continue;
    step(*replica,
         [&](raft::Core& core, raft::Effects& out) { core.flushed(to_raft(partition->flushed_position()), out); });
  }
}

void Replicas::wake(Instant now) {
  now_ = now;
  while (deadline() <= now) {
    Replica& replica = *replicas_.at(deadlines_.begin()->second);
    step(replica, [&](raft::Core& core, raft::Effects& out) { core.wake(now, out); });
  }
}

void Replicas::resign_all(Instant now) {
  for (auto& [id, replica] : replicas_)
    step(*replica, [&](raft::Core& core, raft::Effects& out) { core.resign(now, out); });
}

// What it has stays, and so does its place among the voters, but it neither votes nor acknowledges.
void Replicas::observe(Instant now, const PartitionId& id) {
  Replica& replica = *replicas_.at(id);
  if (!replica.core.lost_data()) demote(now, replica, std::nullopt);
}

void Replicas::demote(Instant now, Replica& replica, const std::optional<raft::Position>& floor) {
  step(replica, [&](raft::Core& core, raft::Effects& out) { core.resign(now, out); });
  save_vote(*replica.partition, {replica.partition->term(), observer}, floor);
  open_again(now, replica, replica.core.voters());
}

void Replicas::salvage(Instant now, const PartitionId& id, const raft::Salvaged& outcome) {
  const Replica& replica = *replicas_.at(id);
  save_vote(*replica.partition, {outcome.epoch, self_}, outcome.floor);
  open_again(now, replica, outcome.voters);
  count_when_durable(*replicas_.at(id));
}

void Replicas::log_replaced(const PartitionId& id) {
  Replica* const replica = find(id);
  if (replica == nullptr || !replica->truncating()) return;
  replica->end_truncation();
  open_again(now_, *replica, replica->core.voters());
}

// Replaces `replica` by one that is made from the partition's stored state.
void Replicas::open_again(Instant now, const Replica& replica, std::vector<NodeId> voters) {
  const PartitionId id = replica.partition->id();
  const std::unique_ptr<Replica> earlier = remove(id);
  open(now, *earlier->partition, std::move(voters));
  replicas_.at(id)->succeed(*earlier);
  changed_.insert(id);
}

void Replicas::join(Replica& replica) {
  step(replica, [](raft::Core& core, raft::Effects& out) { core.join(out); });
  observers_.erase(replica.partition->id());
  count_when_durable(replica);
}

void Replicas::count_when_durable(Replica& replica) {
  replica.begin_joining();
  store_.when_durable([this, alive = std::weak_ptr<bool>(alive_), id = replica.partition->id()] {
    Replica* const joined = alive.expired() ? nullptr : find(id);
    if (joined == nullptr || !joined->end_joining()) return;
    changed_.insert(id);
    events_.turn_soon();
  });
}

void Replicas::skip(Replica& replica) {
  step(replica, [](raft::Core& core, raft::Effects& out) { core.skip(out); });
  observers_.insert(replica.partition->id());
}

void Replicas::producers_stored(Replica& replica) {
  replica.resume_appending();
  changed_.insert(replica.partition->id());
  events_.turn_soon();
}

// R7: a damaged replica keeps its vote, so that a whole one can be elected.
void Replicas::look_for_damage(Instant now) {
  const std::int64_t damaged = store_.metrics().damaged_partitions.value();
  if (std::exchange(damaged_, damaged) == damaged || damaged == 0) return;
  std::vector<Replica*> found;
  for (const auto& [id, replica] : replicas_)
    if (!replica->partition->damage().empty() && replica->core.log() != no_log) found.push_back(replica.get());
  for (Replica* const replica : found) demote(now, *replica, replica->core.floor_after_damage());
}

void Replicas::begin_epoch(Replica& replica, LeaderEpoch epoch) {
  replica.partition->begin_epoch(epoch, replica.core.voters());
  replica.core.appended(to_raft(replica.partition->position()));
}

void Replicas::truncated(Replica& replica) {
  const auto marker = replica.end_truncation();
  damaged_ = -1;  // a repair may hide new damage in the count
  // What was committed in a copy does not bind the one that follows.
  if (replica.partition->committed() < replica.core.committed())
    return open_again(now_, replica, replica.core.voters());
  if (marker && replica.core.leads() && replica.core.epoch() == *marker) begin_epoch(replica, *marker);
  step(replica, [](raft::Core&, raft::Effects&) {});
  events_.turn_soon();
}

void Replicas::perform(Replica& replica, const raft::Effects& effects, Instant deadline_before) {
  Partition& partition = *replica.partition;
  const PartitionId& id = partition.id();
  touched_.insert(id);
  if (const Instant deadline = replica.core.deadline(); deadline != deadline_before) {
    deadlines_.erase({deadline_before, id});
    if (deadline != never) deadlines_.emplace(deadline, id);
  }
  if (replica.core.leads()) partition.log().set_kept_by_all(replica.core.kept_by_all());
  if (effects.vote) {
    save_vote(partition, *effects.vote, replica.core.floor());
    voted_ = true;
  }
  if (effects.marker) {
    elections_.add();
    if (replica.truncating())
      replica.defer_marker(*effects.marker);
    else
      begin_epoch(replica, *effects.marker);
  }
  for (const auto& [to, message] : effects.messages) outbox_[to].items.push_back({id, message});
  if (effects.committed) {
    partition.commit(replica.core.committed());
    committed_.insert(id);
  }
  if (replica.start_elsewhere() > partition.log_start() && !replica.truncating())
    partition.delete_records(std::min(replica.start_elsewhere(), partition.committed()));
  if (effects.role_changed) {
    replica.role_changed();
    if (replica.core.leads())
      led_.insert(id);
    else
      led_.erase(id);
    partition.set_leading(replica.core.confirmed());  // K17
    changed_.insert(id);
  }
  if (effects.vote || effects.marker || !effects.messages.empty() || effects.committed || effects.role_changed)
    events_.turn_soon();
}

void Replicas::send(std::map<NodeId, VotesRequest> messages) {
  for (auto& [to, all] : messages) {
    for (std::size_t from = 0; from < all.items.size(); from += raft_items_max) {
      const auto begin = all.items.begin() + static_cast<std::ptrdiff_t>(from);
      const std::size_t count = std::min(raft_items_max, all.items.size() - from);
      events_.send(to, {{begin, begin + static_cast<std::ptrdiff_t>(count)}});
    }
  }
}

void Replicas::end_of_turn(Instant now) {
  now_ = now;
  look_for_damage(now);
  if (!outbox_.empty()) {
    auto messages = std::exchange(outbox_, {});
    // R4: a vote is durable before it is sent.
    if (std::exchange(voted_, false)) {
      store_.when_durable([this, alive = std::weak_ptr<bool>(alive_), messages = std::move(messages)]() mutable {
        if (!alive.expired()) send(std::move(messages));
      });
    } else {
      send(std::move(messages));
    }
  }
  std::vector<Partition*> advanced;
  for (const PartitionId& id : std::exchange(committed_, {})) advanced.push_back(replicas_.at(id)->partition);
  if (!advanced.empty()) events_.committed(advanced);
  for (const PartitionId& id : std::exchange(changed_, {}))
    if (Replica* const replica = find(id)) events_.role_changed(id, *replica);
}

}  // namespace edgelog::broker::cluster
