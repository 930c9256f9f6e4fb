#pragma once
// One connection to one other broker: dials for as long as it lives, and proves who it is before anything else is said.
// Shard thread only.
#include <functional>
#include <optional>
#include <string>

#include "cloud-broker/cluster/frames.h"
#include "cloud-broker/cluster/self.h"
#include "common/base/log.h"
#include "common/client/broker_link.h"

namespace edgelog::broker::cluster {

class PeerLink final : public client::LinkOwner {
 public:
  struct Events {
    std::function<void(const Introduction& peer)> ready;
    std::function<void()> lost;                                    // also where it could not be opened
    std::function<void()> moved = {};                              // deadline() may have changed
    std::function<ProveResponse(const Introduction&)> admit = {};  // whether this broker accepts it
    // It says that this broker's data is old. `both`: this broker says so of the other one.
    std::function<void(bool both)> outdated = {};
  };

  PeerLink(const Self& self, NodeId peer, Links& links, Timer& timer, std::uint64_t seed, Events events);

  bool ready() const { return peer_.has_value(); }
  void tick() { link_.tick(); }
  Instant deadline() const { return link_.deadline(); }
  void drop_if(const ConnectionFilter& chosen);
  // Why one side last refused the other; empty once they are connected.
  const std::string& complaint() const { return complaint_; }

  // Only when ready(). `done` is called once, later: with nullptr where the connection was lost or nothing came in
  // time.
  template <class Request, class Response>
  void call(const Request& request, Instant deadline, std::function<void(const Response*)> done) {
    ASSERT(ready());
    ask<Request, Response>(request, deadline, std::move(done));
  }

  void link_ready(client::BrokerLink& link) override;
  void link_lost(client::BrokerLink& link, const std::string& reason) override;
  void link_moved(client::BrokerLink& link) override;

 private:
  template <class Request, class Response>
  void ask(const Request& request, Instant deadline, std::function<void(const Response*)> done);
  void check_hello(const Introduction& mine, const HelloResponse& answer);
  void refuse(const std::string& why);
  void complain(const std::string& why);

  const Self& self_;
  const NodeId peer_id_;
  Timer& timer_;
  Events events_;
  Introduction mine_;                 // on this connection
  std::optional<Introduction> peer_;  // once it has proved itself
  std::string complaint_;             // the last one that was logged
  About about_;                       // of the peer on this connection
  client::BrokerLink link_;
};

template <class Request, class Response>
void PeerLink::ask(const Request& request, Instant deadline, std::function<void(const Response*)> done) {
  client::Call call;
  call.api = &Request::api;
  call.deadline = deadline;
  // Encoded now: what the request views may be gone when the connection takes it.
  Buffer body;
  call.version_max = link_.ready() ? link_.version(Request::api) : Request::api.last;
  wire::encode(request, call.version_max, body);
  call.encode = [body = std::move(body)](wire::Version version, std::int32_t correlation_id, Buffer& out) {
    encode_frame(Request::api.key, version, correlation_id, body, out);
  };
  call.done = [done = std::move(done)](wire::ErrorCode error, wire::Version version, Bytes answer) {
    Response response;
    const bool good = error == wire::ErrorCode::none && wire::decode(answer, version, response);
    done(good ? &response : nullptr);
  };
  if (!link_.call(std::move(call))) call.done(wire::ErrorCode::network_exception, 0, {});
}

}  // namespace edgelog::broker::cluster
