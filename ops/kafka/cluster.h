#pragma once
// A cluster of brokers behind calls that wait for their answer. One thread at a time.
//
// Errors: Code::timeout may pass (a broker is down, a leader has moved); see retrying(). Code::not_found: no such topic
// or group. Code::io: the broker refused.
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/client/broker_link.h"
#include "common/net/kafka_security.h"
#include "common/net/tcp_client.h"
#include "common/wire/header.h"
#include "ops/model/log.h"

namespace edgelog::ops {

struct ClusterOptions {
  std::vector<Address> bootstrap;
  Duration timeout = seconds(10);  // of one request, and of retrying()
  io::KafkaSecurity security;
  bool bulk = false;  // It moves users' events, so default quotas apply. They spare what only monitors the cluster.
  std::function<void(const std::string&)> warn = {};  // Says that a quota slows this client. Empty: the log does.
  // If it is set, every Reader skips the events for which it returns false. Without a key it is asked about a batch.
  std::function<bool(const std::string& topic, ProducerId producer, std::optional<std::string_view> key)> shows = {};
  std::string bulk_client_id = "edgelog";
};

// Fails unless `code` is none. `message` is the broker's own.
Status check(wire::ErrorCode code, std::string_view subject, const std::optional<std::string>& message = {});

class Cluster final : private client::LinkOwner {
 public:
  explicit Cluster(ClusterOptions options);

  // Asks for brokers, topics and leaders. With `only`, for that one topic from now on.
  Status refresh();
  Status refresh(std::string only);
  // Such a broker counts as unreachable, with Code::timeout, since a new password may not have reached it yet.
  bool has_refused_login(const Address& broker) const;
  const ClusterOptions& options() const { return options_; }
  const std::string& id() const { return id_; }
  const std::map<NodeId, Address>& brokers() const { return brokers_; }
  // By name; without offsets, sizes and settings. Valid until the next refresh() or retrying().
  const std::vector<Topic>& topics() const { return topics_; }
  Result<Topic> topic(std::string_view name) const;
  NodeId leader(std::string_view topic, PartitionIndex partition) const;
  NodeId controller() const { return controller_; }
  static constexpr NodeId any_node{-2};  // the broker that answered the last refresh()

  // Bytes in the response are valid until the next request. A broker that has failed is not asked again before the
  // next refresh(), so one that hangs costs one timeout.
  template <class Response, class Request>
  Result<Response> ask(NodeId node, const Request& request, wire::Version version_max = INT16_MAX);

  // Repeats `attempt`, with fresh metadata, while its error may pass and the timeout has not. The time for which a
  // quota makes this client wait counts for neither this timeout nor that of a request.
  Status retrying(const std::function<Status()>& attempt);
  void pause(Duration time);
  wire::Millis timeout_ms() const { return wire::Millis{static_cast<std::int32_t>(to_millis(options_.timeout))}; }

 private:
  void link_ready(client::BrokerLink&) override {}
  void link_moved(client::BrokerLink&) override {}
  void link_lost(client::BrokerLink& link, const std::string& reason) override { reasons_[link.address()] = reason; }

  Result<wire::Version> exchange(NodeId node, client::Call call);
  void obey_quota(NodeId node, wire::Millis wait);
  Status ask_metadata(const Address& address);

  const ClusterOptions options_;
  const client::LinkOptions link_options_;
  io::Loop loop_;
  io::TcpClient tcp_{loop_, {.tls = io::make_tls(options_.security.tls)}};
  io::LoopTimer timer_{loop_, [] {}};
  std::map<Address, std::unique_ptr<client::BrokerLink>> links_;
  std::map<Address, std::string> reasons_;  // why each link was last lost
  std::map<Address, Error> failed_;
  Buffer response_;
  std::int64_t throttled_ms_ = 0;  // in all
  Instant warn_again_at_{};

  Address answering_;
  std::string only_, id_;
  bool only_denied_ = false;
  NodeId controller_ = any_node;
  std::map<NodeId, Address> brokers_;
  std::vector<Topic> topics_;
};

std::string address_text(const Address& address);

template <class Response, class Request>
Result<Response> Cluster::ask(NodeId node, const Request& request, wire::Version version_max) {
  const auto encode = [&](wire::Version version, std::int32_t id, Buffer& out) {
    wire::encode_request({Request::api.key, version, id, link_options_.client_id}, request, out);
  };
  const auto version = TAKE(exchange(node, {&Request::api, version_max, encode}));
  Response response;
  if (!wire::decode(response_, version, response))
    return Error{Code::corrupt, std::string("the broker sent a malformed response to ") + Request::api.name};
  if constexpr (requires { response.throttle_time_ms; }) obey_quota(node, response.throttle_time_ms);
  return response;
}

}  // namespace edgelog::ops
