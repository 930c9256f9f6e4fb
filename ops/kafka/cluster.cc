#include "ops/kafka/cluster.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/base/client_names.h"
#include "common/base/log.h"
#include "common/client/metadata.h"
#include "common/text/host.h"
#include "common/wire/metadata.h"

namespace edgelog::ops {
namespace {

Topic topic_from(wire::MetadataResponse::Topic& told) {
  Topic topic{told.name.value_or(""), told.topic_id};
  for (std::int32_t i = 0; i < std::ssize(told.partitions); ++i) topic.partitions.push_back({PartitionIndex{i}});
  for (auto& p : told.partitions)
    if (const auto at = static_cast<std::size_t>(p.partition_index.value()); at < topic.partitions.size())
      topic.partitions[at] = {p.partition_index, p.leader_id, std::move(p.replica_nodes), std::move(p.isr_nodes)};
  return topic;
}

bool is_denial(wire::ErrorCode code) {
  return code == wire::ErrorCode::topic_authorization_failed || code == wire::ErrorCode::group_authorization_failed ||
         code == wire::ErrorCode::cluster_authorization_failed;
}

}  // namespace

std::string address_text(const Address& address) { return text::host_and_port(address.host, address.port); }

Status check(wire::ErrorCode code, std::string_view subject, const std::optional<std::string>& message) {
  if (code == wire::ErrorCode::none) return Ok{};
  const Code kind = wire::may_pass(code) ? Code::timeout : Code::io;
  if (is_denial(code))
    return Error{kind, fmt::format("{}: this login lacks the right ({}); `edgelog user add` grants it", subject,
                                   wire::error_name(code))};
  if (!message || message->empty()) return Error{kind, fmt::format("{}: {}", subject, wire::error_name(code))};
  return Error{kind, fmt::format("{}: {} ({})", subject, *message, wire::error_name(code))};
}

Cluster::Cluster(ClusterOptions options)
    : options_(std::move(options)),
      link_options_{.client_id = options_.bulk ? options_.bulk_client_id : std::string(monitor_client_id),
                    .connect_timeout = options_.timeout,
                    .pause_max = milliseconds(100),
                    .login = options_.security.login},
      answering_(options_.bootstrap.at(0)) {}

Result<wire::Version> Cluster::exchange(NodeId node, client::Call call) {
  if (node != any_node && !brokers_.contains(node))
    return Error{Code::timeout, "no broker is the leader now; `edgelog status` shows which nodes are offline"};
  const Address& address = node == any_node ? answering_ : brokers_.at(node);
  if (const auto failed = failed_.find(address); failed != failed_.end()) return failed->second;
  auto& link = links_[address];
  if (!link)
    link =
        std::make_unique<client::BrokerLink>(link_options_, tcp_, timer_, static_cast<LinkOwner&>(*this), address, 1);

  std::optional<wire::ErrorCode> outcome;
  wire::Version version = 0;
  const char* api = call.api->name;
  call.deadline = std::max(timer_.now(), link->held_until()) + options_.timeout;
  call.done = [&](wire::ErrorCode error, wire::Version used, Bytes body) {
    outcome = error;
    version = used;
    response_.assign(body.begin(), body.end());
  };
  link->call(std::move(call));
  for (; !outcome; link->tick()) {
    timer_.wake_at(link->deadline());
    loop_.run_one();
  }
  if (outcome == wire::ErrorCode::none) return version;
  if (outcome == wire::ErrorCode::unsupported_version)
    return Error{Code::unsupported, fmt::format("broker {} does not support {}", address_text(address), api)};
  const std::string reason = outcome == wire::ErrorCode::request_timed_out ? "no answer in time" : reasons_[address];
  const Error error{Code::timeout, fmt::format("broker {}: {}", address_text(address), reason)};
  failed_.emplace(address, error);
  return error;
}

// KIP-219: the broker does not read the connection for that long.
void Cluster::obey_quota(NodeId node, wire::Millis wait) {
  if (wait.value() <= 0) return;
  const Address& address = node == any_node ? answering_ : brokers_.at(node);
  links_.at(address)->hold(wait);
  throttled_ms_ += wait.value();
  if (timer_.now() < warn_again_at_) return;
  warn_again_at_ = timer_.now() + seconds(60);
  const std::string text = fmt::format(
      "broker {} throttles this client (id {}) because it is over a quota; waiting {:.1f} s. `edgelog quota list` "
      "shows "
      "the quotas",
      address_text(address), link_options_.client_id, wait.value() / 1000.0);
  if (options_.warn) return options_.warn(text);
  LOG(warning, "{}", text);
}

Status Cluster::ask_metadata(const Address& address) {
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  if (!only_.empty()) request.topics.emplace().push_back({{}, only_});
  answering_ = address;
  auto response = TAKE(ask<wire::MetadataResponse>(any_node, request, client::metadata_version_max));
  if (response.brokers.empty())
    return Error{Code::timeout, fmt::format("broker {}: has not joined its cluster yet", address_text(address))};

  id_ = response.cluster_id.value_or("");
  brokers_.clear();
  for (const auto& broker : response.brokers)
    brokers_[broker.node_id] = {broker.host, static_cast<std::uint16_t>(broker.port)};
  controller_ = brokers_.contains(response.controller_id) ? response.controller_id : any_node;
  only_denied_ = !only_.empty() && !response.topics.empty() && is_denial(response.topics[0].error_code);
  std::map<std::string, Topic> by_name;
  for (auto& topic : response.topics)
    if (topic.name && !topic.partitions.empty()) by_name[*topic.name] = topic_from(topic);
  topics_.clear();
  for (auto& [name, topic] : by_name) topics_.push_back(std::move(topic));
  return Ok{};
}

Status Cluster::refresh() {
  pause(milliseconds(1));  // notices connections that were closed while nobody asked
  std::set<Address> others(options_.bootstrap.begin(), options_.bootstrap.end());
  for (const auto& [node, address] : brokers_) others.insert(address);
  std::vector<Address> order{answering_};
  order.insert(order.end(), others.begin(), others.end());
  // One that has just failed comes last, since it may hang for another timeout.
  std::ranges::stable_partition(order, [this](const Address& each) { return !failed_.contains(each); });
  failed_.clear();
  Status status = ask_metadata(order.front());
  for (auto other = order.begin() + 1; !status && other != order.end(); ++other) status = ask_metadata(*other);
  return status;
}

Status Cluster::refresh(std::string only) {
  only_ = std::move(only);
  return refresh();
}

bool Cluster::has_refused_login(const Address& broker) const {
  const auto link = links_.find(broker);
  return link != links_.end() && link->second->login_refused();
}

Result<Topic> Cluster::topic(std::string_view name) const {
  if (const Topic* found = find_named(topics_, name)) return *found;
  if (only_denied_) TRY(check(wire::ErrorCode::topic_authorization_failed, fmt::format("topic {}", name)));
  return Error{Code::not_found, fmt::format("there is no topic \"{}\"; `edgelog topic list` shows all", name)};
}

NodeId Cluster::leader(std::string_view topic, PartitionIndex partition) const {
  const Partition* found = find_partition(topics_, topic, partition);
  return found ? found->leader : NodeId{unknown};
}

Status Cluster::retrying(const std::function<Status()>& attempt) {
  const std::int64_t throttled_before_ms = throttled_ms_;
  Status status = attempt();
  const Instant deadline = timer_.now() + options_.timeout;
  while (!status && status.error().code == Code::timeout &&
         timer_.now() < deadline + milliseconds(throttled_ms_ - throttled_before_ms)) {
    pause(milliseconds(200));
    status = refresh();
    if (status) status = attempt();
  }
  return status;
}

void Cluster::pause(Duration time) {
  bool over = false;
  io::Alarm alarm(loop_, [&over] { over = true; });
  alarm.wake_at(timer_.now() + time);
  while (!over) loop_.run_one();
}

}  // namespace edgelog::ops
