#include "cloud-broker/cluster/peers.h"

#include <algorithm>

#include "cloud-broker/cluster/timeouts.h"

namespace edgelog::broker::cluster {

namespace {
constexpr Duration peer_answer_timeout = seconds(2);
}  // namespace

Peers::Peers(const Self& self, Links& links, Timer& timer, std::uint64_t seed, Events events)
    : self_(self), timer_(timer), events_(std::move(events)) {
  Prng seeds(seed);
  for (const auto& [node, address] : self_.peers) {
    Peer& peer = peers_[node];
    peer.known.node = node;
    peer.since = timer_.now();
    const auto link = [&, node = node](PeerLink::Events with) {
      with.moved = [this] { events_.moved(); };
      with.admit = events_.admit;
      with.outdated = [this, node = node](bool both) { events_.outdated(node, both); };
      return std::make_unique<PeerLink>(self_, node, links, timer_, seeds.next(), std::move(with));
    };
    peer.control = link(
        {[this, &peer](const Introduction& who) { control_ready(peer, who); }, [this, &peer] { control_lost(peer); }});
    peer.data = link({[this, node = node](const Introduction&) { events_.data_ready(node); },
                      [this, node = node] { events_.data_lost(node); }});
    peer.requests = link({[](const Introduction&) {}, [] {}});
  }
}

bool Peers::heard(NodeId node) const {
  const auto found = peers_.find(node);
  return found != peers_.end() && found->second.heard;
}

void Peers::control_ready(Peer& peer, const Introduction& introduction) {
  peer.known = introduction;
  peer.heard = true;
  peer.since = timer_.now();
  peer.ping_at = timer_.now();
  LOG(info, "broker {} is reachable", peer.known.node.value());
  events_.stage(peer.known.node, introduction.stage);
  events_.heard(peer.known.node);
  events_.moved();
}

void Peers::control_lost(Peer& peer) {
  peer.pinging = false;
  peer.ping_at = never;
  if (!peer.heard) return;
  peer.heard = false;
  peer.since = timer_.now();
  LOG(warning, "broker {} is not reachable any more; connecting again", peer.known.node.value());
  events_.lost(peer.known.node);
}

void Peers::ping(Peer& peer) {
  const Instant asked = timer_.now();
  peer.pinging = true;
  peer.ping_at = never;
  peer.control->call<PingRequest, PingResponse>({self_.stage}, asked + ping_timeout,
                                                [this, &peer, asked](const PingResponse* answer) {
                                                  if (answer != nullptr) answered(peer, asked, *answer);
                                                });
}

void Peers::answered(Peer& peer, Instant asked, const PingResponse& answer) {
  peer.pinging = false;
  peer.full = answer.full;
  peer.wall = answer.wall;
  peer.round_trip = timer_.now() - asked;
  peer.asked = asked;
  peer.ping_at = asked + ping_interval;
  if (self_.count_time_except && answer.stage == Stage::active) {
    std::vector<ClockJump> skipped;
    skipped.reserve(answer.skipped.size());
    for (const auto& span : answer.skipped) skipped.push_back({span.from, span.to});
    self_.count_time_except(skipped);
  }
  events_.stage(peer.known.node, answer.stage);
  events_.moved();
}

void Peers::ping_now() {
  for (auto& [node, peer] : peers_)
    if (peer.heard) ping(peer);
}

void Peers::drop_if(const ConnectionFilter& chosen) {
  for (auto& [node, peer] : peers_)
    for (PeerLink* const link : {peer.control.get(), peer.data.get(), peer.requests.get()}) link->drop_if(chosen);
}

void Peers::tick() {
  for (auto& [node, peer] : peers_) {
    for (PeerLink* const link : {peer.control.get(), peer.data.get(), peer.requests.get()}) link->tick();
    if (peer.heard && !peer.pinging && peer.ping_at <= timer_.now()) ping(peer);
  }
}

Instant Peers::deadline() const {
  Instant at = never;
  for (const auto& [node, peer] : peers_) {
    if (peer.heard && !peer.pinging) at = std::min(at, peer.ping_at);
    for (const PeerLink* const link : {peer.control.get(), peer.data.get(), peer.requests.get()})
      at = std::min(at, link->deadline());
  }
  return at;
}

void Peers::report(NodeId to, const LagRequest& lags) {
  if (!heard(to)) return;
  at(to).control->call<LagRequest, LagResponse>(lags, timer_.now() + peer_answer_timeout, [](const LagResponse*) {});
}

void Peers::send(NodeId to, const VotesRequest& votes) {
  const auto found = peers_.find(to);
  if (found == peers_.end() || !found->second.heard) return;
  found->second.control->call<VotesRequest, VotesResponse>(votes, timer_.now() + peer_answer_timeout,
                                                           [](const VotesResponse*) {});
}

}  // namespace edgelog::broker::cluster
