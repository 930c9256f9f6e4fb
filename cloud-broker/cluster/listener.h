#pragma once
// The other brokers' connections to this one. A connection proves first whose it is; until then it can do nothing else,
// and what it says wrong closes it. Shard thread only.
#include <functional>
#include <map>
#include <optional>

#include "cloud-broker/cluster/frames.h"
#include "cloud-broker/cluster/self.h"
#include "common/base/log.h"
#include "common/port/clients.h"
#include "common/port/timer.h"

namespace edgelog::broker::cluster {

// A request that is answered later, by Listener::answer.
struct Asked {
  ConnectionId connection;
  Ticket ticket;
  wire::Version version = 0;
  std::int32_t correlation_id = 0;
  NodeId peer;
};

class Listener final : public Service {
 public:
  struct Events {
    std::function<ProveResponse(const Introduction&)> admit;  // it knows the secret
    std::function<void(NodeId, Stage)> stage;
    std::function<void(NodeId, const VotesRequest&)> votes;
    std::function<void(const Asked&, const ReplicateRequest&)> replicate;
    std::function<void(const Asked&, const ForwardRequest&)> forward;
    std::function<void(const Asked&, const ProducersRequest&)> producers;
    std::function<void(NodeId, const LagRequest&)> lags;
    std::function<void(ConnectionId)> closed;
    std::function<ReachResponse(NodeId, const ReachRequest&)> reach;
    std::function<void(NodeId, const TransactionMail&)> transactions = {};
    std::function<void(const TierRequest&)> tier = {};
    std::function<void(const ContinuityRequest&)> continuity = {};
  };
  // All outlive it.
  Listener(const Self& self, Clients& clients, const Timer& timer, Events events);

  // Not empty: another process with its number takes part.
  std::string twin_of(const Introduction& who) const;
  void close_if(const ConnectionFilter& chosen);

  template <class Response>
  void answer(const Asked& to, const Response& response, std::vector<Buffer> owners = {}) {
    clients_.respond(to.connection, to.ticket, make_reply(response, to.version, to.correlation_id, std::move(owners)));
  }

  void opened(ConnectionId connection, const std::string& peer_host) override;
  void request(ConnectionId connection, Ticket ticket, MutableBytes request) override;
  void closed(ConnectionId connection) override;

 private:
  struct Connection {
    std::string host;
    std::optional<Introduction> theirs, mine;  // once it has said hello
    std::vector<std::string> features;
    bool proved = false;
    Instant pinged{};
  };
  template <class Request, class Handle>
  void take(const Asked& asked, Bytes body, const Handle& handle);
  void hello(const Asked& asked, Connection& connection, const HelloRequest& request);
  void check_proof(const Asked& asked, Connection& connection, const ProveRequest& request);
  void serve(const Asked& asked, std::int16_t key, Bytes body);
  void offer_versions(const Asked& asked);
  void refuse(const Asked& asked, const char* why);

  const Self& self_;
  Clients& clients_;
  const Timer& timer_;
  Events events_;
  std::map<ConnectionId, Connection> connections_;
  log::RateLimit complaints_{10, seconds(10)};
};

}  // namespace edgelog::broker::cluster
