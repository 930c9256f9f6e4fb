#include "cloud-broker/cluster/listener.h"

#include <array>

#include "cloud-broker/cluster/proof.h"
#include "common/base/log.h"
#include "common/wire/api_versions.h"

namespace edgelog::broker::cluster {

namespace {
constexpr std::array apis{&hello_api,   &prove_api,     &ping_api,      &votes_api, &replicate_api,
                          &forward_api, &producers_api, &lag_api,       &about_api, &transactions_api,
                          &reach_api,   &tier_api,      &continuity_api};
constexpr Duration silence_max = seconds(2);  // of a broker that runs

PingResponse ping_response(const Self& self) {
  PingResponse response{self.stage, self.full, self.wall()};
  if (self.clock_jumps != nullptr)
    for (const ClockJump& each : self.clock_jumps->skipped) response.skipped.push_back({each.from, each.to});
  return response;
}
}  // namespace

Listener::Listener(const Self& self, Clients& clients, const Timer& timer, Events events)
    : self_(self), clients_(clients), timer_(timer), events_(std::move(events)) {}

std::string Listener::twin_of(const Introduction& who) const {
  for (const auto& [id, each] : connections_) {
    if (!each.proved || each.theirs->node != who.node || each.theirs->life == who.life) continue;
    if (each.theirs->directory == who.directory && each.theirs->start < who.start) continue;  // it was restarted
    if (each.pinged + silence_max > timer_.now())
      return "Broker " + std::to_string(who.node.value()) + " is already running elsewhere, at " + each.host + ".";
  }
  return {};
}

void Listener::close_if(const ConnectionFilter& chosen) {
  std::vector<ConnectionId> closing;
  for (const auto& [id, each] : connections_)
    if (each.theirs && chosen(*each.mine, *each.theirs)) closing.push_back(id);
  for (const ConnectionId id : closing) clients_.close(id);
}

void Listener::opened(ConnectionId connection, const std::string& peer_host) {
  connections_[connection].host = peer_host;
}

void Listener::closed(ConnectionId connection) {
  connections_.erase(connection);
  events_.closed(connection);
}

void Listener::refuse(const Asked& asked, const char* why) {
  const auto found = connections_.find(asked.connection);
  if (std::uint64_t omitted = 0; complaints_.pass(timer_.now(), omitted))
    LOG(warning, "replication: closing the connection from {}: {}",
        found != connections_.end() ? found->second.host : "nowhere", why);
  clients_.close(asked.connection);
}

void Listener::request(ConnectionId id, Ticket ticket, MutableBytes request) {
  Bytes body = request;
  RequestHeader header;
  Asked asked{id, ticket, 0, 0, NodeId{-1}};
  if (!take_header(body, header)) return refuse(asked, "malformed request");
  asked.version = header.version;
  asked.correlation_id = header.correlation_id;
  if (header.key == wire::api_versions_api.key) return offer_versions(asked);
  Connection& connection = connections_.at(id);
  if (header.key == about_api.key) {
    return take<About>(asked, body, [&](const About& said) {
      connection.features = About::ours().features;
      std::erase_if(connection.features,
                    [&](const auto& name) { return std::ranges::count(said.features, name) == 0; });
      answer(asked, About::ours(self_.listeners));
    });
  }
  if (header.key == hello_api.key) {
    return take<HelloRequest>(asked, body, [&](const HelloRequest& said) { hello(asked, connection, said); });
  }
  if (header.key == prove_api.key) {
    return take<ProveRequest>(asked, body, [&](const ProveRequest& said) { check_proof(asked, connection, said); });
  }
  if (!connection.proved) return refuse(asked, "it did not prove that it is a broker of this cluster");
  asked.peer = connection.theirs->node;
  serve(asked, header.key, body);
}

template <class Request, class Handle>
void Listener::take(const Asked& asked, Bytes body, const Handle& handle) {
  Request request;
  if (!Request::api.serves(asked.version) || !wire::decode(body, asked.version, request))
    return refuse(asked, "malformed request, or of a version that this broker does not speak");
  handle(request);
}

void Listener::offer_versions(const Asked& asked) {
  wire::ApiVersionsResponse response;
  for (const wire::Api* const api : apis) response.apis.push_back({api->key, api->first, api->last});
  Asked plain = asked;
  plain.version = 0;
  answer(plain, response);
}

void Listener::hello(const Asked& asked, Connection& connection, const HelloRequest& request) {
  connection.proved = false;
  connection.theirs = request.from;
  connection.theirs->features = connection.features;
  connection.mine = self_.introduction();
  const Proof proof = prove(self_.secret, Side::server, *connection.theirs, *connection.mine);
  answer(asked, HelloResponse{*connection.mine, proof});
}

void Listener::check_proof(const Asked& asked, Connection& connection, const ProveRequest& request) {
  if (!connection.theirs) return refuse(asked, "a proof without a hello");
  const Introduction& theirs = *connection.theirs;
  if (!proves(request.proof, prove(self_.secret, Side::client, theirs, *connection.mine)))
    return refuse(asked, "its cluster_secret is not ours");
  const bool joins = theirs.stage == Stage::empty || self_.stage == Stage::empty;
  if (theirs.cluster_id != self_.cluster_id && !joins) return refuse(asked, "it belongs to another cluster");
  if (!self_.peers.contains(theirs.node)) return refuse(asked, "`cluster` does not name such a broker");
  const ProveResponse admission = events_.admit(theirs);
  connection.proved = admission.objection.empty();
  if (connection.proved) clients_.admit(asked.connection);
  if (connection.proved) events_.stage(theirs.node, theirs.stage);
  answer(asked, admission);
}

void Listener::serve(const Asked& asked, std::int16_t key, Bytes body) {
  switch (key) {
    case ping_api.key:
      return take<PingRequest>(asked, body, [&](const PingRequest& ping) {
        connections_.at(asked.connection).pinged = timer_.now();
        events_.stage(asked.peer, ping.stage);
        answer(asked, ping_response(self_));
      });
    case reach_api.key:
      return take<ReachRequest>(
          asked, body, [&](const ReachRequest& request) { answer(asked, events_.reach(asked.peer, request)); });
    case votes_api.key:
      return take<VotesRequest>(asked, body, [&](const VotesRequest& votes) {
        answer(asked, VotesResponse{});
        events_.votes(asked.peer, votes);
      });
    case replicate_api.key:
      return take<ReplicateRequest>(asked, body,
                                    [&](const ReplicateRequest& request) { events_.replicate(asked, request); });
    case forward_api.key:
      return take<ForwardRequest>(asked, body, [&](const ForwardRequest& request) { events_.forward(asked, request); });
    case producers_api.key:
      return take<ProducersRequest>(asked, body,
                                    [&](const ProducersRequest& request) { events_.producers(asked, request); });
    case lag_api.key:
      return take<LagRequest>(asked, body, [&](const LagRequest& lags) {
        answer(asked, LagResponse{});
        events_.lags(asked.peer, lags);
      });
    case transactions_api.key:
      return take<TransactionsRequest>(asked, body, [&](const TransactionsRequest& request) {
        answer(asked, TransactionsResponse{});
        events_.transactions(asked.peer, request.mail);
      });
    case tier_api.key:
      return take<TierRequest>(asked, body, [&](const TierRequest& request) {
        answer(asked, TierResponse{});
        events_.tier(request);
      });
    case continuity_api.key:
      return take<ContinuityRequest>(asked, body, [&](const ContinuityRequest& request) {
        answer(asked, ContinuityResponse{});
        events_.continuity(request);
      });
    default: return refuse(asked, "unknown request");
  }
}

}  // namespace edgelog::broker::cluster
