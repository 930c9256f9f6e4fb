#pragma once
// Three whole brokers without faults, for stories about what they do to each other.
#include <gtest/gtest.h>

#include "common/wire/alter_partition_reassignments.h"
#include "common/wire/create_topics.h"
#include "tests/sim/cluster/caller.h"
#include "tests/sim/cluster/sim_bucket.h"

namespace edgelog::sim::cluster {

class ThreeBrokers {
 public:
  enum class Start : unsigned char { together, first_alone, with_bucket };
  explicit ThreeBrokers(int size = brokers, Start start = Start::together)
      : net_(events_, random_, size), nodes_(static_cast<std::size_t>(size)) {
    net_.start(outside);
    const Node::Told told{[](Node&) {}, [](Node&) {}, [](const std::string& why) { ADD_FAILURE() << why; },
                          [](const std::string&) {}};
    for (int each = 0; each < size; ++each)
      nodes_[static_cast<std::size_t>(each)] = std::make_unique<Node>(each, events_, net_, random_, told);
    at(0).single = start == Start::first_alone;
    for (auto& node : nodes_) {
      if (start == Start::with_bucket) give_bucket(*node);
      if (start != Start::first_alone || node->single) node->start();
    }
    client_ = std::make_unique<Caller>(events_, net_, random_);
    pass(seconds(2));
  }

  Node& at(int number) { return *nodes_[static_cast<std::size_t>(number)]; }
  Net& net() { return net_; }
  SimBucket& bucket() { return bucket_; }
  SimBucket& other_bucket() { return other_bucket_; }
  void pass(Duration time, const std::function<void()>& after_each_event = {}) {
    const Instant until = events_.now() + time;
    while (events_.step(until))
      if (after_each_event) after_each_event();
  }
  // The brokers lead in turn.
  void create_topic(const std::string& name, int partitions,
                    std::vector<wire::CreateTopicsRequest::Topic::Config> configs = {},
                    std::int16_t replicas = brokers) {
    wire::CreateTopicsRequest request;
    request.topics.push_back({name, partitions, replicas, {}, std::move(configs)});
    auto error = wire::ErrorCode::unknown_server_error;
    client_->call<wire::CreateTopicsResponse>(0, request, 7, seconds(3), [&](const auto* response) {
      if (response != nullptr) error = response->topics.at(0).error_code;
    });
    pass(seconds(3));
    ASSERT_EQ(error, wire::ErrorCode::none);
  }
  void move(const std::string& topic, const std::vector<NodeId>& replicas) {
    wire::AlterPartitionReassignmentsRequest request;
    request.topics.push_back({topic, {{PartitionIndex{0}, replicas}}});
    auto error = wire::ErrorCode::unknown_server_error;
    client_->call<wire::AlterPartitionReassignmentsResponse>(0, request, 1, seconds(3), [&](const auto* response) {
      if (response != nullptr) error = response->responses.at(0).partitions.at(0).error_code;
    });
    pass(milliseconds(50));
    ASSERT_EQ(error, wire::ErrorCode::none);
  }
  // A connection from before a power cut would fail the next call.
  void reconnect() { retired_.push_back(std::exchange(client_, std::make_unique<Caller>(events_, net_, random_))); }
  // Throws, and so fails the test, where the broker does not answer. `look` sees the bytes that it points into.
  template <class Response, class Request>
  Response call(const Node& node, const Request& request, wire::Version version,
                const std::function<void(const Response&)>& look = {}) {
    std::optional<Response> answer;
    bool over = false;
    client_->call<Response>(node.machine(), request, version, seconds(20), [&](const Response* response) {
      if (response != nullptr) answer = *response;
      if (response != nullptr && look) look(*response);
      over = true;
    });
    while (!over) pass(microseconds(100));
    return answer.value();
  }
  static int led_by(Node& node) {
    int count = 0;
    for (const auto* const partition : node.shard().store().all())
      count += node.cluster().leading(partition->id()) != edgelog::broker::Leading::no ? 1 : 0;
    return count;
  }

 private:
  void give_bucket(Node& node) {
    node.bucket = bucket_.port(node.machine());
    node.tier_settings = {.upload_interval = seconds(2),
                          .keep_deleted = seconds(40),
                          .block_bytes = 20'000,
                          .object_bytes = 60'000,
                          .page_entries = 2,
                          .retry_pause_max = seconds(1),
                          .scrub_period = seconds(30)};
  }

  Prng random_{1};
  Events events_;
  Net net_;
  SimBucket bucket_{events_, net_, random_}, other_bucket_{events_, net_, random_};
  std::vector<std::unique_ptr<Node>> nodes_;
  std::unique_ptr<Caller> client_;
  std::vector<std::unique_ptr<Caller>> retired_;  // the network may still call them
};

}  // namespace edgelog::sim::cluster
