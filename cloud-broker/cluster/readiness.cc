// What a broker tells operators of its cluster: each problem with its cause and its remedy.
#include <fmt/format.h>

#include <algorithm>

#include "cloud-broker/cluster/state.h"
#include "common/text/host.h"

namespace edgelog::broker::cluster {

namespace {
std::string size_text(std::int64_t bytes) {
  if (bytes >= 1'000'000'000) return fmt::format("{}.{} GB", bytes / 1'000'000'000, bytes / 100'000'000 % 10);
  if (bytes >= 1'000'000) return fmt::format("{} MB", bytes / 1'000'000);
  return fmt::format("{} kB", (bytes + 999) / 1000);
}

// Empty where the leaders have not reported it yet.
std::string and_size(const Gauge& bytes) { return bytes.value() > 0 ? " and " + size_text(bytes.value()) : ""; }

std::string partitions_text(const std::vector<PartitionId>& partitions, const Salvager::Name& name) {
  const std::size_t named = std::min<std::size_t>(partitions.size(), 10);
  std::string out;
  for (std::size_t i = 0; i < named; ++i) out += (i > 0 ? ", " : "") + name(partitions[i]);
  return named < partitions.size() ? fmt::format("{} and {} more", out, partitions.size() - named) : out;
}

std::string refusal_text(const Peers::Peer& peer) {
  const std::string& why = peer.control->complaint();
  if (why.empty()) return {};
  return fmt::format(" Broker {} was not accepted: {}{}", peer.known.node.value(), why, why.ends_with('.') ? "" : ".");
}

std::string leaderless_cause(const Replica& replica, const Peers& peers, const std::map<NodeId, Address>& addresses) {
  for (const auto& [node, peer] : peers.all()) {
    if (!replica.core.votes(node)) continue;
    if (!peer.heard)
      return fmt::format(
          "Broker {} has a replica and is unreachable at {}: start it, or open that port to this broker.", node.value(),
          text::host_and_port(addresses.at(node).host, addresses.at(node).port));
    if (peer.full) return fmt::format("The disk of broker {} is full or hangs: see its /readyz.", node.value());
  }
  return "Too few replicas are whole. Unless /readyz of their brokers shows that they are copying, see `edgelog-broker "
         "recover`.";
}
}  // namespace

std::string Cluster::problem() {
  if (self_.stage != Stage::active)
    return "The cluster has not formed yet: it needs all of its brokers once." + refusals();
  if (retired(self_.node))
    return fmt::format("This broker was removed from the cluster. Stop it, or run `edgelog broker readmit {}`.",
                       self_.node.value());
  if (alone()) return "This broker cannot reach a majority of the cluster and accepts no writes." + refusals();
  const auto refused = [](const auto& each) { return !each.second.control->complaint().empty(); };
  if (std::ranges::all_of(state_->peers.all(), refused)) return "This broker runs apart from all others." + refusals();
  if (std::string wrong = wrong_address(); !wrong.empty()) return wrong;
  const std::string stuck = stuck_partitions();
  const std::string left = state_->salvager.stranded().empty() || stuck.empty() ? copying() : "";
  return stuck.empty() || left.empty() ? stuck + left : stuck + " " + left;
}

// Replication works, but clients that are sent to this broker arrive at another one, or nowhere.
std::string Cluster::wrong_address() const {
  for (const auto& [node, peer] : state_->peers.all()) {
    if (!peer.heard || self_.client_port == 0 || retired(node)) continue;
    const Introduction& other = peer.known;
    if (other.client_host == self_.client_host && other.client_port == self_.client_port)
      return fmt::format(
          "Brokers {} and {} both advertise {}, port {}, so clients cannot reach one of them. Set `advertised` on each "
          "to "
          "its own address.",
          self_.node.value(), node.value(), self_.client_host, self_.client_port);
    if (text::is_loopback(self_.client_host) && !text::is_loopback(other.client_host) &&
        !text::is_loopback(self_.peers.at(node).host))
      return fmt::format(
          "This broker advertises {}, which clients on other machines cannot reach. Set `listen` and `advertised` as "
          "on "
          "broker {}.",
          self_.client_host, node.value());
  }
  return {};
}

std::string Cluster::refusals() const {
  std::string out;
  for (const auto& [node, peer] : state_->peers.all()) out += refusal_text(peer);
  return out;
}

std::string Cluster::stuck_partitions() const {
  if (const auto& stranded = state_->salvager.stranded(); !stranded.empty())
    return fmt::format(
        "Most replicas of {} have lost data or are old copies. To continue with what is left, stop this broker, run "
        "`edgelog-broker recover together` with its settings, and start it.",
        partitions_text(stranded, state_->events.name));
  std::vector<PartitionId> leaderless = state_->health.unavailable();
  std::erase_if(leaderless, [this](const PartitionId& id) {
    return state_->replicas.find(id) == nullptr || state_->detours.leader(id);
  });
  if (leaderless.empty()) return {};
  return fmt::format("No leader can commit writes to {}. {}", partitions_text(leaderless, state_->events.name),
                     leaderless_cause(*state_->replicas.find(leaderless.front()), state_->peers, self_.peers));
}

std::string Cluster::copying() {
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
  std::vector<std::string> out = state_->clocks.notes(ports_.timer.now(), ports_.wall());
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
    if (peer.heard || retired(node)) continue;
    const std::int64_t since = to_millis(ports_.timer.now() - peer.since) / 1000;
    out.push_back("Broker " + std::to_string(node.value()) + " has been unreachable for " + std::to_string(since) +
                  " seconds." + refusal_text(peer));
  }
  for (const auto& [node, detour] : state_->detours.all())
    if (!retired(node))
      out.push_back(
          fmt::format("Broker {} reaches broker {}, but this one does not: check the network between the two.",
                      detour.via.value(), node.value()));
  if (state_->salvager.consented())
    out.emplace_back("Recovering: each partition continues from its best replica once all of its brokers run.");
  return out;
}

Cluster::Metrics Cluster::metrics() const {
  return {state_->health.metrics(), state_->fetcher.metrics(), state_->replicas.elections(), state_->scrubber.bytes(),
          state_->scrubber.passes()};
}

}  // namespace edgelog::broker::cluster
