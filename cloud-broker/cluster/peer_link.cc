#include "cloud-broker/cluster/peer_link.h"

#include "cloud-broker/cluster/proof.h"

namespace edgelog::broker::cluster {

namespace {

constexpr Duration hello_timeout = seconds(2);

const client::LinkOptions& link_options() {
  static const client::LinkOptions options{.client_id = "broker",
                                           .connect_timeout = seconds(2),
                                           .pause_min = milliseconds(20),
                                           .pause_max = milliseconds(300),
                                           .waiting_max = 1024,
                                           .in_flight_max = 256,
                                           .unsent_bytes_max = 8 << 20,
                                           .receiving_grace = seconds(3)};
  return options;
}

}  // namespace

PeerLink::PeerLink(const Self& self, NodeId peer, Links& links, Timer& timer, std::uint64_t seed, Events events)
    : self_(self),
      peer_id_(peer),
      timer_(timer),
      events_(std::move(events)),
      link_(link_options(), links, timer, *this, self.peers.at(peer), seed) {
  link_.connect();
}

void PeerLink::link_ready(client::BrokerLink&) {
  about_ = {};
  ask<About, About>(About::ours(self_.listeners), timer_.now() + hello_timeout, [this](const About* answer) {
    if (answer != nullptr) about_ = *answer;
  });
  const Introduction mine = self_.introduction();
  mine_ = mine;
  ask<HelloRequest, HelloResponse>({mine}, timer_.now() + hello_timeout, [this, mine](const HelloResponse* answer) {
    if (answer != nullptr) check_hello(mine, *answer);
  });
}

void PeerLink::check_hello(const Introduction& mine, const HelloResponse& answer) {
  Introduction peer = answer.from;
  peer.features = about_.features;
  peer.listeners = about_.listeners;
  if (!proves(answer.proof, prove(self_.secret, Side::server, mine, peer)))
    return refuse("it has another cluster_secret");
  // A broker that is empty takes over the id of the cluster that it finds.
  if (peer.cluster_id != self_.cluster_id && peer.stage != Stage::empty && self_.stage != Stage::empty)
    return refuse("it belongs to cluster " + peer.cluster_id + ", this broker to " + self_.cluster_id +
                  ". Correct `cluster` or `data`, or empty the data directory that does not belong here");
  if (peer.node != peer_id_) return refuse("it calls itself broker " + std::to_string(peer.node.value()));
  const ProveResponse admission = events_.admit(peer);
  if (!admission.objection.empty() && !admission.outdated) return refuse(admission.objection);
  // If its data is old, this broker's may be old too, and only an answer to a proof tells that.
  const Proof proof = prove(self_.secret, Side::client, mine, peer);
  ask<ProveRequest, ProveResponse>(
      {proof}, timer_.now() + hello_timeout,
      [this, peer, old = admission.outdated, objection = admission.objection](const ProveResponse* accepted) {
        if (accepted == nullptr) return;
        if (accepted->outdated) events_.outdated(old);
        if (old) return refuse(objection);
        if (!accepted->objection.empty()) return refuse("it refuses this one: " + accepted->objection);
        complaint_.clear();
        peer_ = peer;
        events_.ready(peer);
      });
}

// A handshake under way begins again too, since its outcome is not known yet.
void PeerLink::drop_if(const ConnectionFilter& chosen) {
  if (link_.ready() && (!peer_ || chosen(mine_, *peer_))) link_.drop("the brokers must introduce themselves again");
}

// It retries without limit, since configurations get corrected, and logs once.
void PeerLink::refuse(const std::string& why) {
  complain(why);
  link_.drop(why);
}

void PeerLink::complain(const std::string& why) {
  if (why != complaint_) {
    const Address& at = link_.address();
    LOG(error, "broker {} at {}:{} is not accepted: {}", peer_id_.value(), at.host, at.port, why);
  }
  complaint_ = why;
}

void PeerLink::link_lost(client::BrokerLink& link, const std::string& reason) {
  if (reason.starts_with(not_encrypted)) complain("it has another cluster_secret");
  peer_.reset();
  link.connect();
  events_.lost();
}

void PeerLink::link_moved(client::BrokerLink&) { events_.moved(); }

}  // namespace edgelog::broker::cluster
