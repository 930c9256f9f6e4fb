#include "cloud-broker/cluster/transfer.h"

#include <algorithm>
#include <utility>

#include "cloud-broker/cluster/timeouts.h"
#include "common/base/log.h"

namespace edgelog::broker::cluster {

namespace {
constexpr Duration drain_max = milliseconds(500);  // for the heir to fetch what it lacks
constexpr Duration move_max = milliseconds(500);   // for it to be elected
constexpr Duration hold_max = milliseconds(100);   // for requests that may concern other partitions
constexpr Duration failed_handover_pause = seconds(3);
constexpr Duration transfer_check_interval = seconds(1);
constexpr Duration settled = seconds(10);  // that brokers have been as they are before one leads again

// The first leader of a new partition is the broker that hears of it first. It hands over before clients are busy.
Duration stay(const raft::Core& core) { return core.epoch() == LeaderEpoch{0} ? Duration{} : settled; }
}  // namespace

void Transfer::leave(Instant now, std::function<void()> done) {
  leaving_ = true;
  left_ = std::move(done);
  for (const auto& [id, replica] : replicas_.all())
    if (replica->core.leads()) drain(now, id);
  LOG(info, "handing over {} partitions", draining_.size());
  end_of_turn(now);
}

void Transfer::role_changed(Instant now, const PartitionId& id, const Replica& replica) {
  // Not at once: a broker that has just handed over may be about to stop.
  if (replica.core.leads() && id != metadata_ && replica.core.voters().front() != replicas_.self())
    return_at_.emplace(id, now + stay(replica.core));
  else if (!replica.core.changes_voters())
    return_at_.erase(id);
}

void Transfer::drain(Instant now, const PartitionId& id) {
  if (!moving()) {
    begun_ = now;
    hold_until_ = now + hold_max;
    tried_ = arrived_ = 0;
  }
  const Duration syncs{leaving_ ? 0 : 4 * replicas_.pace().sync.value()};  // two here, two at the heir
  if (draining_.empty()) drained_by_ = now + drain_max + syncs;
  if (draining_.insert(id).second) ++tried_;
  holds_ = true;
}

bool Transfer::can_lead(NodeId peer) const { return peers_.heard(peer) && !peers_.all().at(peer).full; }

// A voter that reaches one that this broker cannot reach; -1: there is none.
NodeId Transfer::bridge(const Replica& replica) const {
  for (const auto& [lost, detour] : detours_.all())
    if (replica.core.votes(lost) && replica.core.votes(detour.via)) return detour.via;
  return NodeId{-1};
}

// Of those that keep up the one that has been there for longest, since clients may still wait before they connect again
// to one that was restarted.
NodeId Transfer::steadiest(const Replica& replica) const {
  const Peers::Peer* found = nullptr;
  for (const auto& [node, peer] : peers_.all()) {
    const auto has = replica.core.acknowledged(node);
    const bool keeps_up = can_lead(node) && replica.core.votes(node) && has && *has >= replica.core.committed();
    if (keeps_up && (found == nullptr || peer.since < found->since)) found = &peer;
  }
  if (found != nullptr) return found->known.node;
  return leaving_ ? replica.core.successor() : NodeId{-1};
}

// Who shall lead instead; -1: nobody can.
NodeId Transfer::heir(const Replica& replica) const {
  if (leaving_ || store_.full()) return steadiest(replica);
  const NodeId via = bridge(replica);
  const NodeId to = via.value() >= 0 ? via : replica.core.voters().front();
  return can_lead(to) && !detours_.partly_cut_off(to) && replica.core.acknowledged(to) ? to : NodeId{-1};
}

void Transfer::prefer(Instant now, const std::vector<PartitionId>& partitions) {
  if (leaving_ || now < retry_at_) return;
  for (const PartitionId& id : partitions) {
    const Replica* const replica = replicas_.find(id);
    if (replica == nullptr || !replica->core.confirmed()) continue;
    const NodeId to = heir(*replica);
    if (to.value() < 0 || peers_.all().at(to).asked + ping_interval + ping_interval < now) continue;  // it is silent
    // One that is behind would hold up clients for longer than they should notice.
    if (*replica->core.acknowledged(to) >= replica->core.committed()) drain(now, id);
  }
}

std::vector<PartitionId> Transfer::due_to_return(Instant now) {
  const auto steady = [&](NodeId node) { return can_lead(node) && peers_.all().at(node).since + settled <= now; };
  std::erase_if(return_at_, [this](const auto& each) { return replicas_.find(each.first) == nullptr; });
  std::vector<PartitionId> due;
  for (const auto& [id, at] : return_at_) {
    const raft::Core& core = replicas_.find(id)->core;
    if (at <= now && core.leads() && steady(core.voters().front())) due.push_back(id);
  }
  return due;
}

void Transfer::hand_over_if_due(Instant now) {
  if (leaving_ || moving() || (now < check_at_ && store_.full() == full_)) return;
  full_ = store_.full();
  check_at_ = now + transfer_check_interval;
  if (replicas_.pace().stalled) return abandon(now);
  if (full_ || !detours_.all().empty()) {
    std::vector<PartitionId> others;
    for (const PartitionId& id : replicas_.led())
      if (full_ || bridge(*replicas_.find(id)).value() >= 0) others.push_back(id);
    prefer(now, others);
  }
  const char* const why = !moving() ? " to their preferred leaders"
                          : full_   ? ": the disk is full"
                                    : " to a broker that reaches all replicas";
  if (!moving()) prefer(now, due_to_return(now));
  if (moving()) LOG(info, "handing over {} partitions{}", draining_.size(), why);
}

// K23: a hung disk lets nothing drain. It resigns wherever the others can commit without it.
void Transfer::abandon(Instant now) {
  const std::set<PartitionId> led = replicas_.led();
  for (const PartitionId& id : led) {
    Replica& replica = *replicas_.find(id);
    const auto able = std::ranges::count_if(replica.core.voters(), [this](NodeId node) { return can_lead(node); });
    if (2 * static_cast<std::size_t>(able) <= replica.core.voters().size()) continue;
    replicas_.step(replica, [&](raft::Core& core, raft::Effects& out) { core.resign(now, out); });
  }
  if (led.size() > replicas_.led().size())
    LOG(warning, "the disk hangs; resigning as leader of {} partitions", led.size() - replicas_.led().size());
}

// False: its heir lacks something, and may still get it.
bool Transfer::hand_over(Instant now, const PartitionId& id) {
  Replica* const replica = replicas_.find(id);
  if (replica == nullptr || !replica->core.leads()) return true;
  const NodeId to = heir(*replica);
  const Offset end = replica->partition->end();
  const bool complete = to.value() >= 0 && replica->core.acknowledged(to) == end && replica->core.committed() == end;
  if (!complete && now < drained_by_) return false;
  if (!complete && !leaving_) {  // it stays
    retry_at_ = now + failed_handover_pause;
    return true;
  }
  replicas_.step(*replica, [&](raft::Core& core, raft::Effects& out) { core.hand_over(now, to, out); });
  if (to.value() >= 0) moved_.insert(id);
  return true;
}

void Transfer::await_heirs(Instant now) {
  std::erase_if(moved_, [&](const PartitionId& id) {
    const Replica* const replica = replicas_.find(id);
    const bool arrived = replica != nullptr && replica->core.leader() && !replica->core.leads();
    if (arrived) ++arrived_;
    return replica == nullptr || replica->core.leader() || now >= moved_by_;
  });
}

void Transfer::end_of_turn(Instant now) {
  hand_over_if_due(now);
  const bool was_moving = moving();
  if (!draining_.empty()) {
    std::erase_if(draining_, [&](const PartitionId& id) { return hand_over(now, id); });
    moved_by_ = now + move_max;
  }
  await_heirs(now);
  // Coordinators keep their state in compacted logs, and must not unload it for a handover that may fail.
  const auto compacted = [this](const PartitionId& id) {
    return replicas_.find(id)->partition->settings().cleanup_compact;
  };
  if (hold_until_ <= now) hold_until_ = never;
  holds_ = hold_until_ != never || std::ranges::any_of(draining_, compacted);
  if (was_moving && !moving())
    LOG(info, "handed over {} of {} partitions within {} ms", arrived_, tried_, to_millis(now - begun_));
  if (left_ && !moving()) std::exchange(left_, nullptr)();
}

Instant Transfer::deadline() const {
  if (moving() && hold_until_ != never) return hold_until_;
  if (!draining_.empty()) return drained_by_;
  if (!moved_.empty()) return moved_by_;
  return leaving_ ? never : check_at_;
}

}  // namespace edgelog::broker::cluster
