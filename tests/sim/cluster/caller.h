#pragma once
// A Kafka client's connections to all brokers, by the client that gateway and connectors use.
#include <memory>
#include <vector>

#include "common/client/broker_link.h"
#include "common/wire/header.h"
#include "tests/sim/cluster/node.h"

namespace edgelog::sim::cluster {

class Caller final : public client::LinkOwner {
 public:
  Caller(Events& events, Net& net, Prng& random, std::string client_id = "sim")
      : client_id_(std::move(client_id)),
        links_(net, outside),
        timer_(events, net, outside, [this] { tick(); }),
        to_(static_cast<std::size_t>(net.size())) {
    for (int broker = 0; broker < net.size(); ++broker)
      to_[static_cast<std::size_t>(broker)] = std::make_unique<client::BrokerLink>(
          options_, links_, timer_, *this, Address{std::to_string(broker), kafka_port}, random.next());
  }

  // `done` gets nothing where the connection was lost or no answer came in time. `version`: one that brokers serve.
  template <class Response, class Request>
  void call(int broker, const Request& request, wire::Version version, Duration within,
            std::function<void(const Response*)> done) {
    client::Call call;
    call.api = &Request::api;
    call.version_max = version;
    call.deadline = timer_.now() + within;
    Buffer body;
    wire::encode(request, version, body);
    call.encode = [body = std::move(body), version, id = client_id_](wire::Version, std::int32_t correlation,
                                                                     Buffer& out) {
      const std::size_t start = wire::begin_request({Request::api.key, version, correlation, id}, out);
      append(out, body);
      wire::finish_frame(start, out);
    };
    call.done = [done, version](wire::ErrorCode error, wire::Version, Bytes answer) {
      Response response;
      const bool good = error == wire::ErrorCode::none && wire::decode(answer, version, response);
      done(good ? &response : nullptr);
    };
    if (!to_[static_cast<std::size_t>(broker)]->call(std::move(call))) done(nullptr);
    link_moved(*to_[0]);
  }

 private:
  void tick() {
    for (auto& link : to_) link->tick();
    link_moved(*to_[0]);
  }
  void link_ready(client::BrokerLink&) override {}
  void link_lost(client::BrokerLink&, const std::string&) override {}
  void link_moved(client::BrokerLink&) override {
    Instant due = never;
    for (const auto& link : to_)
      if (link) due = std::min(due, link->deadline());
    timer_.wake_at(due);
  }

  const client::LinkOptions options_{.client_id = "sim", .pause_min = milliseconds(10), .pause_max = milliseconds(200)};
  const std::string client_id_;
  LinkPort links_;
  SimTimer timer_;
  std::vector<std::unique_ptr<client::BrokerLink>> to_;
};

}  // namespace edgelog::sim::cluster
