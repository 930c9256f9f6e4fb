#include "cloud-broker/cluster/assignments.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"

namespace edgelog::broker::cluster {

namespace {
constexpr Duration interval = milliseconds(200);

bool holds(const std::vector<NodeId>& nodes, NodeId node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

std::string names(const std::vector<NodeId>& nodes) {
  std::string all;
  for (const NodeId node : nodes) all += (all.empty() ? "" : ",") + std::to_string(node.value());
  return all;
}

bool same_brokers(const std::vector<NodeId>& one, const std::vector<NodeId>& other) {
  return std::is_permutation(one.begin(), one.end(), other.begin(), other.end());
}
}  // namespace

std::vector<NodeId> next_voters(const std::vector<NodeId>& voters, const std::vector<NodeId>& wanted, NodeId self,
                                const std::function<bool(NodeId)>& caught_up) {
  const auto has_all = [&](NodeId node) { return node == self || caught_up(node); };
  std::vector<NodeId> next, leaving;
  bool one_joins = false;
  for (const NodeId node : wanted) {
    const bool votes = holds(voters, node);
    const bool joins = !votes && !one_joins && has_all(node);
    if (votes || joins) next.push_back(node);
    one_joins = one_joins || joins;
  }
  for (const NodeId node : voters)
    if (!holds(wanted, node)) leaving.push_back(node);
  // Nobody leaves before all who are wanted have all, and one that may be dead goes first.
  const bool may_leave = !one_joins && std::all_of(wanted.begin(), wanted.end(), has_all);
  auto leaves = leaving.end();
  for (auto each = leaving.begin(); may_leave && each != leaving.end(); ++each)
    if (*each != self && (leaves == leaving.end() || !caught_up(*each))) leaves = each;
  if (leaves != leaving.end()) leaving.erase(leaves);
  next.insert(next.end(), leaving.begin(), leaving.end());
  const bool changes = one_joins || may_leave || same_brokers(voters, wanted);
  // They must commit it.
  const auto complete = static_cast<std::size_t>(std::count_if(next.begin(), next.end(), has_all));
  return changes && 2 * complete > next.size() ? next : voters;
}

bool only_leader_leaves(const std::vector<NodeId>& voters, const std::vector<NodeId>& wanted, NodeId self) {
  if (holds(wanted, self)) return false;
  std::vector<NodeId> all = wanted;
  all.push_back(self);
  return same_brokers(voters, all);
}

void Assignments::want(const PartitionId& id, const Placement& placement) {
  Wanted& wanted = wanted_[id];
  Replica& replica = *replicas_.find(id);
  raft::Core& core = replica.core;
  // K11: whoever fetched before it was wanted may miss tombstones.
  for (const NodeId node : placement.voters) {
    if (core.votes(node) || holds(wanted.placement.voters, node)) continue;
    const auto has = core.acknowledged(node);
    const bool nothing = has && *has <= replica.partition->log_start();  // so it missed nothing
    if (replica.history.had.contains(node))
      replica.history.old_copies[node] = !nothing;
    else
      replica.history.old_copies.erase(node);
    // The metadata is not copied again, so its follower would have no reason to repeat its acknowledgement.
    const bool copies_again = replica.partition->settings().cleanup_compact && id.topic != metadata_topic_id;
    if (copies_again && !nothing) core.observed(node);
  }
  replicas_.step(replica, [&](raft::Core& raft, raft::Effects&) { raft.set_copies(placement.voters); });
  unsettled_.insert(id);
  wanted.placement = placement;
}

Assignments::Outcome Assignments::step(Instant now, const PartitionId& metadata) {
  Outcome out;
  if (now < next_) return out;
  next_ = now + interval;
  left_ = 0;
  const Replica* const brokers = replicas_.find(metadata);
  std::erase_if(unsettled_, [&](const PartitionId& id) {
    const auto wanted = wanted_.find(id);
    if (wanted == wanted_.end()) return true;
    const bool done = step(now, id, wanted->second, id == metadata ? nullptr : brokers, out);
    if (!done) ++left_;
    return done && !moves(id);
  });
  return out;
}

bool Assignments::step(Instant now, const PartitionId& id, Wanted& wanted, const Replica* metadata, Outcome& out) {
  Replica* const replica = replicas_.find(id);
  if (replica == nullptr || !replica->core.leads()) return true;
  const raft::Core& core = replica->core;
  const std::vector<NodeId>&voters = core.voters(), &wishes = wanted.placement.voters;
  if (voters == wishes) {
    const auto change = wanted.placement.change;
    if (change && core.confirmed()) out.settled.push_back({id.topic, id.index, *change});
    return true;
  }
  if (!core.confirmed()) return false;
  // K17: one that ends before the log begins would have to copy it again.
  const Offset end = std::max(std::exchange(wanted.end, core.log().end), replica->partition->local_start());
  // K20: a majority of the new voters must know the log start too.
  const Offset start = replica->partition->log_start() > Offset{0} ? replica->partition->log_start() : Offset{-1};
  const auto next = next_voters(voters, wishes, replicas_.self(), [&](NodeId node) {
    const auto acknowledged = core.acknowledged(node);
    const bool may_vote = metadata == nullptr || metadata->core.votes(node);
    const auto progress = replica->leadership().progress.find(node);
    const bool has_start = progress != replica->leadership().progress.end() && progress->second.log_start >= start;
    return may_vote && has_start && replicas_.hears(node) && acknowledged && *acknowledged >= end;
  });
  if (next == voters) {
    if (only_leader_leaves(voters, wishes, replicas_.self())) out.to_others.push_back(id);
    return false;
  }
  LOG(info, "{}: its replicas become {}, on the way from {} to {}", disklog::partition_path(id), names(next),
      names(voters), names(wishes));
  replicas_.step(*replica, [&](raft::Core& raft, raft::Effects& effects) { raft.change_voters(now, next, effects); });
  changing_.insert(id);
  return false;
}

bool Assignments::under_way() {
  std::erase_if(changing_, [this](const PartitionId& id) {
    const Replica* const replica = replicas_.find(id);
    return replica == nullptr || !replica->core.changes_voters();
  });
  return !changing_.empty();
}

}  // namespace edgelog::broker::cluster
