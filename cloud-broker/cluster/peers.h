#pragma once
// The other brokers, as this one reaches them: three connections to each, so that nothing waits behind what takes long.
// `control` carries pings and votes, `data` replication, `requests` forwarded requests of clients. A peer is heard
// while its control connection works: whatever stands on it is answered within two seconds. Shard thread only.
#include <map>
#include <memory>
#include <optional>

#include "cloud-broker/cluster/peer_link.h"

namespace edgelog::broker::cluster {

class Peers {
 public:
  struct Events {
    std::function<void(NodeId)> heard, lost;  // in turn
    std::function<void(NodeId, Stage)> stage;
    std::function<void(NodeId)> data_ready, data_lost;
    std::function<void()> moved;  // deadline() may have changed
    std::function<ProveResponse(const Introduction&)> admit;
    std::function<void(NodeId by, bool both)> outdated;
  };
  struct Peer {
    bool heard = false;
    Instant since{};      // heard, or not
    Introduction known;   // of the last time that it was heard; `node` is set always
    bool full = false;    // its disk, when it last answered
    WallMillis wall{-1};  // its clock then; -1: it has not answered yet
    Duration round_trip{};
    Instant asked{};  // the latest ping that it answered
    Instant ping_at = never;
    bool pinging = false;
    std::unique_ptr<PeerLink> control = {}, data = {}, requests = {};
  };

  Peers(const Self& self, Links& links, Timer& timer, std::uint64_t seed, Events events);

  void tick();
  Instant deadline() const;
  const std::map<NodeId, Peer>& all() const { return peers_; }
  Peer& at(NodeId node) { return peers_.at(node); }
  bool heard(NodeId node) const;
  bool removed(NodeId node) const { return self_.removed.contains(node); }

  // Lost where the peer is not heard: Raft asks again.
  void send(NodeId to, const VotesRequest& votes);
  void report(NodeId to, const LagRequest& lags);  // likewise
  // Says the new stage to all at once.
  void ping_now();
  void drop_if(const ConnectionFilter& chosen);

 private:
  void control_ready(Peer& peer, const Introduction& introduction);
  void control_lost(Peer& peer);
  void ping(Peer& peer);
  void answered(Peer& peer, Instant asked, const PingResponse& answer);

  const Self& self_;
  Timer& timer_;
  Events events_;
  std::map<NodeId, Peer> peers_;
};

}  // namespace edgelog::broker::cluster
