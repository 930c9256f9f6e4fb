// What a broker says of its cluster: to clients, to operators, and to itself, whether it may still lead.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cloud-broker/cluster/state.h"
#include "cloud-broker/cluster/timeouts.h"

namespace edgelog::broker::cluster {

namespace {
std::string size_text(std::int64_t bytes) {
  if (bytes >= 1'000'000'000) return fmt::format("{}.{} GB", bytes / 1'000'000'000, bytes / 100'000'000 % 10);
  if (bytes >= 1'000'000) return fmt::format("{} MB", bytes / 1'000'000);
  return fmt::format("{} kB", (bytes + 999) / 1000);
}

// Empty where the leaders have not reported it yet.
std::string and_size(const Gauge& bytes) { return bytes.value() > 0 ? " and " + size_text(bytes.value()) : ""; }
}  // namespace

std::vector<NodeId> Cluster::voters() const {
  const Replica* const metadata = state_->replicas.find(state_->metadata_id);
  return metadata != nullptr && !metadata->core.voters().empty() ? metadata->core.voters() : brokers();
}

bool Cluster::lone_voter() const { return voters() == std::vector<NodeId>{self_.node}; }

bool Cluster::alone() const {
  const std::vector<NodeId> all = voters();
  const auto reached = std::count_if(
      all.begin(), all.end(), [this](NodeId voter) { return voter == self_.node || state_->peers.heard(voter); });
  return 2 * static_cast<std::size_t>(reached) <= all.size();
}

bool Cluster::cut_off() const {
  return self_.stage == Stage::active && state_->answered + deposed_after <= ports_.timer.now() && !lone_voter();
}

std::string Cluster::trouble() {
  if (self_.stage != Stage::active) return "The cluster has not formed yet: it needs all of its brokers once.";
  if (alone()) return "This broker cannot reach a majority of the cluster and accepts no writes.";
  if (caught_up_) return {};
  std::size_t behind = 0;
  const auto& replicas = state_->replicas.all();
  for (const auto& [id, replica] : replicas) {
    if (replica->core.caught_up()) state_->caught_up.insert(id);
    if (replica->core.observes()) state_->caught_up.erase(id);
    if (!state_->caught_up.contains(id)) ++behind;
  }
  caught_up_ = behind == 0;
  if (caught_up_ || self_.full) state_->caught_up.clear();
  if (caught_up_) return {};
  return fmt::format("Copying data: {} of {} partitions{} left.", behind, replicas.size(),
                     and_size(state_->health.metrics().lag_bytes));
}

bool Cluster::observes() const { return self_.stage != Stage::active || !state_->replicas.observers().empty(); }

std::vector<std::string> Cluster::notes() const {
  std::vector<std::string> out;
  if (const std::size_t lost = state_->replicas.observers().size(); caught_up_ && lost > 0)
    out.push_back(
        "This broker copies " + std::to_string(lost) +
        " partitions from the others, and does not use them yet: they move here, or were damaged or too old.");
  if (const std::size_t left = state_->assignments.left(); left > 0)
    out.push_back("Copying data to other brokers: " + std::to_string(left) + " partitions left.");
  for (const auto& [node, partitions] : state_->health.out_of_sync()) {
    const std::int64_t bytes = state_->health.metrics().peers.at(node).lag_bytes.value();
    out.push_back(
        fmt::format("Under-replicated: broker {} is out of sync in {} of the partitions that this broker leads{}.",
                    node.value(), partitions, bytes > 0 ? ", and lacks " + size_text(bytes) + " or more" : ""));
  }
  for (const auto& [node, peer] : state_->peers.all()) {
    if (peer.heard) continue;
    const std::int64_t since = to_millis(ports_.timer.now() - peer.since) / 1000;
    out.push_back("Broker " + std::to_string(node.value()) + " has been unreachable for " + std::to_string(since) +
                  " seconds.");
  }
  return out;
}

Cluster::Metrics Cluster::metrics() const {
  return {state_->health.metrics(), state_->fetcher.metrics(), state_->replicas.elections()};
}

bool Cluster::supports(NodeId peer, std::string_view feature) const {
  const auto found = state_->peers.all().find(peer);
  return found != state_->peers.all().end() && std::ranges::count(found->second.known.features, feature) > 0;
}

Offset Cluster::follower_end(const PartitionId& partition, NodeId follower) const {
  const Replica* const replica = state_->replicas.find(partition);
  if (replica == nullptr || !replica->progress.contains(follower)) return Offset{-1};
  return replica->progress.at(follower).end.value_or(Offset{-1});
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
  if (answered - before > deposed_after && !asked.empty()) state_->replicas.resign_all(ports_.timer.now());
}

// The others are silent, and elect another leader soon: clients look for it as soon as they know. Where the others'
// processes have ended, nobody can, and writes wait longer for one of them.
void Cluster::resign_when_deposed() {
  if (state_->deposed_at > ports_.timer.now()) return;
  state_->deposed_at = never;
  if (!alone()) state_->replicas.resign_all(ports_.timer.now());
}

bool Cluster::certain() const {
  if (state_->transfer.under_way() || state_->assignments.under_way()) return false;
  // It does not know the topics yet.
  if (state_->replicas.observers().contains(state_->metadata_id)) return false;
  if (state_->answered + lease >= ports_.timer.now() || lone_voter()) return true;
  const auto& replicas = state_->replicas.all();
  return std::none_of(replicas.begin(), replicas.end(), [](const auto& each) { return each.second->core.leads(); });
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
  const Replica* const replica = state_->replicas.find(partition);
  if (replica == nullptr || !replica->core.confirmed()) return false;
  std::size_t have = replica->partition->flushed_start() >= start ? 1 : 0;
  for (const auto& [node, progress] : replica->progress)
    if (progress.counts && replica->core.votes(node) && std::max(progress.log_start, Offset{0}) >= start) ++have;
  return 2 * have > replica->core.voters().size();
}

std::vector<Member> Cluster::members() const {
  std::vector<Member> out{*member(self_.node)};
  for (const auto& [node, peer] : state_->peers.all())
    if (peer.heard) out.push_back(*member(node));
  std::sort(out.begin(), out.end(), [](const Member& a, const Member& b) { return a.node < b.node; });
  return out;
}

std::optional<Member> Cluster::member(NodeId node) const {
  if (node == self_.node) return Member{node, self_.client_host, self_.client_port};
  if (!state_->peers.heard(node)) return std::nullopt;
  const Introduction& known = state_->peers.all().at(node).known;
  return Member{node, known.client_host, known.client_port};
}

Leading Cluster::leading(const PartitionId& partition) const {
  const Replica* const replica = state_->replicas.find(partition);
  if (replica == nullptr || !replica->core.leads()) return Leading::no;
  return replica->core.confirmed() ? Leading::yes : Leading::starting;
}

Leader Cluster::leader(const PartitionId& partition) const {
  if (const Replica* const replica = state_->replicas.find(partition))
    return {replica->core.leader().value_or(NodeId{-1}), replica->core.epoch()};
  const auto found = state_->elsewhere.find(partition);
  if (found == state_->elsewhere.end() || !state_->peers.heard(found->second.node)) return {};
  return found->second;
}

}  // namespace edgelog::broker::cluster
