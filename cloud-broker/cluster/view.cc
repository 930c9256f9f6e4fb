// What a broker says of its cluster: to clients, and to itself, whether it may still lead.
#include <algorithm>
#include <utility>

#include "cloud-broker/cluster/state.h"
#include "cloud-broker/cluster/timeouts.h"
#include "cloud-broker/tier/claims.h"

namespace edgelog::broker::cluster {

std::vector<NodeId> Cluster::voters() const {
  const Replica* const metadata = state_->replicas.find(state_->metadata_id);
  return metadata != nullptr && !metadata->core.voters().empty() ? metadata->core.voters() : brokers();
}

bool Cluster::lone_voter() const { return voters() == std::vector<NodeId>{self_.node}; }

bool Cluster::retired(NodeId node) const {
  return self_.removed.contains(node) && std::ranges::count(voters(), node) == 0;
}

bool Cluster::disk_full(NodeId node) const {
  const auto found = state_->peers.all().find(node);
  return found != state_->peers.all().end() ? found->second.full : node == self_.node && self_.full;
}

bool Cluster::alone() const {
  const std::vector<NodeId> all = voters();
  const auto reached = std::count_if(
      all.begin(), all.end(), [this](NodeId voter) { return voter == self_.node || state_->peers.heard(voter); });
  return 2 * static_cast<std::size_t>(reached) <= all.size();
}

bool Cluster::cut_off() const {
  static_assert(deposed_after < tier::controller_overlap_max);
  return self_.stage == Stage::active && state_->answered + deposed_after <= ports_.timer.now() && !lone_voter();
}

bool Cluster::supports(NodeId peer, std::string_view feature) const {
  const auto found = state_->peers.all().find(peer);
  return found != state_->peers.all().end() && std::ranges::count(found->second.known.features, feature) > 0;
}

Offset Cluster::follower_end(const PartitionId& partition, NodeId follower) const {
  Replica* const replica = state_->replicas.find(partition);
  if (replica == nullptr || !replica->core.leads() || !replica->leadership().progress.contains(follower))
    return Offset{-1};
  return replica->leadership().progress.at(follower).end.value_or(Offset{-1});
}

bool Cluster::in_sync(const PartitionId& partition, NodeId replica) const {
  return state_->health.in_sync(partition, leader(partition).node, replica);
}

// A process that was stopped, or cut off, may have been replaced while nobody could tell it.
void Cluster::renew() {
  std::vector<Instant> asked;
  for (const NodeId voter : voters()) {
    if (voter == self_.node) continue;
    const auto peer = state_->peers.all().find(voter);  // one that was added may not be in this broker's settings yet
    asked.push_back(peer != state_->peers.all().end() ? peer->second.asked : Instant{});
  }
  std::sort(asked.begin(), asked.end(), std::greater<>());
  const Instant answered = asked.empty() ? ports_.timer.now() : asked[(asked.size() + 1) / 2 - 1];
  const Instant before = std::exchange(state_->answered, answered);
  state_->deposed_at = asked.empty() ? never : answered + deposed_after;
  if (answered - before <= deposed_after || asked.empty()) return;
  state_->awaits_metadata_until = ports_.timer.now() + metadata_timeout;
  state_->replicas.resign_all(ports_.timer.now());
}

// The others are silent, and elect another leader soon: clients look for it as soon as they know. Where the others'
// processes have ended, nobody can, and writes wait longer for one of them.
void Cluster::resign_when_deposed() {
  if (state_->deposed_at > ports_.timer.now()) return;
  state_->deposed_at = never;
  if (!alone()) state_->replicas.resign_all(ports_.timer.now());
}

// K24: two of five brokers can be silent while the lease holds. Empty where fewer are, since one elects nobody.
std::set<NodeId> Cluster::silent_minority() const {
  std::set<NodeId> silent;
  const Instant now = ports_.timer.now();
  if (self_.peers.size() < 4 || state_->answered + lease < now) return silent;
  for (const auto& [node, peer] : state_->peers.all())
    if (peer.asked + lease < now && !retired(node)) silent.insert(node);
  if (silent.size() < 2) silent.clear();
  return silent;
}

void Cluster::resign_where_outvoted() {
  const std::set<NodeId> silent = silent_minority();
  if (std::exchange(state_->silent, silent) == silent || silent.empty()) return;
  const std::set<PartitionId> led = state_->replicas.led();
  for (const PartitionId& id : led) {
    Replica& replica = *state_->replicas.find(id);
    const auto against = std::ranges::count_if(silent, [&](NodeId node) { return replica.core.votes(node); });
    if (2 * static_cast<std::size_t>(against) <= replica.core.voters().size()) continue;
    state_->replicas.step(replica,
                          [this](raft::Core& core, raft::Effects& out) { core.resign(ports_.timer.now(), out); });
  }
}

bool Cluster::certain() const {
  if (state_->transfer.holds_requests() || state_->assignments.under_way()) return false;
  if (silent_minority() != state_->silent) return false;
  // It does not know the topics yet.
  if (state_->replicas.observers().contains(state_->metadata_id)) return false;
  if (!state_->knows_metadata && ports_.timer.now() < state_->awaits_metadata_until) return false;
  if (state_->answered + lease >= ports_.timer.now() || lone_voter()) return true;
  return state_->replicas.led().empty();
}

bool Cluster::has_all_metadata() const {
  const Replica* const metadata = state_->replicas.find(state_->metadata_id);
  if (metadata == nullptr || !metadata->core.caught_up()) return false;
  // Before that, a new leader does not know itself what is committed.
  const auto epochs = metadata->partition->epochs();
  return !epochs.empty() && epochs.back().epoch == metadata->core.epoch() &&
         metadata->core.committed() >= epochs.back().start;
}

bool Cluster::start_committed(const PartitionId& partition, Offset start) const {
  Replica* const replica = state_->replicas.find(partition);
  if (replica == nullptr || !replica->core.confirmed()) return false;
  std::size_t have = replica->partition->flushed_start() >= start ? 1 : 0;
  for (const auto& [node, progress] : replica->leadership().progress)
    if (progress.counts && replica->core.votes(node) && std::max(progress.log_start, Offset{0}) >= start) ++have;
  return 2 * have > replica->core.voters().size();
}

std::vector<Member> Cluster::members() const {
  std::vector<Member> out{*member(self_.node)};
  for (const auto& [node, peer] : state_->peers.all())
    if (auto reachable = member(node)) out.push_back(std::move(*reachable));
  std::erase_if(out, [this](const Member& each) { return retired(each.node); });
  std::sort(out.begin(), out.end(), [](const Member& a, const Member& b) { return a.node < b.node; });
  return out;
}

std::vector<Member> Cluster::departed() const {
  constexpr Duration remembered_for = seconds(20);  // librdkafka caches a coordinator for 15 s
  std::vector<Member> out;
  for (const auto& [node, peer] : state_->peers.all())
    if (!member(node) && !retired(node) && !peer.known.cluster_id.empty() &&
        ports_.timer.now() < peer.since + remembered_for)
      out.push_back({node, peer.known.client_host, peer.known.client_port, peer.known.listeners});
  return out;
}

std::optional<Member> Cluster::member(NodeId node) const {
  if (node == self_.node) return Member{node, self_.client_host, self_.client_port, self_.listeners};
  if (!state_->peers.heard(node)) {
    const auto detour = state_->detours.all().find(node);
    return detour != state_->detours.all().end() ? std::optional(detour->second.member) : std::nullopt;
  }
  const Introduction& known = state_->peers.all().at(node).known;
  return Member{node, known.client_host, known.client_port, known.listeners};
}

Leading Cluster::leading(const PartitionId& partition) const {
  const Replica* const replica = state_->replicas.find(partition);
  if (replica == nullptr || !replica->core.leads() || state_->transfer.fences(partition)) return Leading::no;
  const bool told = partition != state_->metadata_id || state_->controls_in == replica->core.epoch();  // K32
  return replica->core.confirmed() && told ? Leading::yes : Leading::starting;
}

Leader Cluster::leader(const PartitionId& partition) const {
  Leader known;
  if (const Replica* const replica = state_->replicas.find(partition)) {
    known = {replica->core.leader().value_or(NodeId{-1}), replica->core.epoch()};
  } else if (const auto found = state_->elsewhere.find(partition); found != state_->elsewhere.end()) {
    if (state_->peers.heard(found->second.leader.node)) known = found->second.leader;
  }
  const auto reported = state_->detours.leader(partition);
  return reported && reported->epoch >= known.epoch ? *reported : known;
}

ReachResponse Cluster::reach(NodeId asker, NodeId lost) {
  ReachResponse out = state_->detours.asked(asker, lost);
  if (!out.reachable) return out;
  for (const auto& [id, replica] : state_->replicas.all())
    if (replica->core.leader() == lost) out.leads.push_back({id, replica->core.epoch()});
  for (const auto& [id, known] : state_->elsewhere)
    if (known.leader.node == lost) out.leads.push_back({id, known.leader.epoch});
  return out;
}

}  // namespace edgelog::broker::cluster
