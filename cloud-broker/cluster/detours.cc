#include "cloud-broker/cluster/detours.h"

#include "cloud-broker/cluster/timeouts.h"

namespace edgelog::broker::cluster {

namespace {
constexpr Duration detour_interval = milliseconds(500), detour_lifetime = seconds(2);
}  // namespace

void Detours::tick() {
  const Instant now = timer_.now();
  std::erase_if(detours_, [&](const auto& each) { return each.second.until <= now || peers_.heard(each.first); });
  if (now < ask_at_) return;
  ask_at_ = now + detour_interval;
  for (const auto& [lost, peer] : peers_.all()) {
    // Clients must not be sent to a broker that this one refuses.
    if (peer.heard || !peer.control->complaint().empty() || now < peer.since + ping_interval) continue;
    for (const auto& [via, other] : peers_.all())
      if (other.heard) ask(via, lost);
  }
}

void Detours::ask(NodeId via, NodeId lost) {
  peers_.at(via).control->call<ReachRequest, ReachResponse>(
      {lost}, timer_.now() + detour_lifetime, [this, via, lost](const ReachResponse* response) {
        const auto known = detours_.find(lost);
        if (known != detours_.end() && known->second.via != via) return;
        detours_.erase(lost);
        if (response == nullptr || !response->reachable || peers_.heard(lost)) return;
        Detour& detour = detours_[lost];
        detour = {via,
                  {lost, response->client_host, response->client_port, response->listeners},
                  {},
                  timer_.now() + detour_lifetime};
        for (const auto& [partition, epoch] : response->leads) detour.leads.emplace(partition, epoch);
      });
}

std::optional<Leader> Detours::leader(const PartitionId& partition) const {
  for (const auto& [node, detour] : detours_)
    if (const auto found = detour.leads.find(partition); found != detour.leads.end())
      return Leader{node, found->second};
  return std::nullopt;
}

ReachResponse Detours::asked(NodeId by, NodeId lost) {
  if (!peers_.heard(lost) || peers_.at(lost).asked + lease < timer_.now()) return {};
  cut_off_until_[by] = timer_.now() + detour_lifetime;
  const Introduction& known = peers_.at(lost).known;
  return {true, known.client_host, known.client_port, {}, known.listeners};
}

bool Detours::partly_cut_off(NodeId peer) const {
  const auto found = cut_off_until_.find(peer);
  return found != cut_off_until_.end() && timer_.now() < found->second;
}

}  // namespace edgelog::broker::cluster
