#pragma once
// Adds two clients of the consumer protocol and a topic of four partitions to the harness.
#include <set>

#include "tests/unit/cloud-broker/group/harness.h"

namespace edgelog::broker::group {

class Consumers : public Harness {
 protected:
  void SetUp() override {
    Harness::SetUp();
    topics.add("t", 4);
  }
  // A client, as its next request.
  static ConsumerRequest consumer(const std::string& id) {
    return {.group = group, .member_id = id, .rebalance_timeout_ms = 20'000, .topics = {{"t"}}, .owned = Partitions{}};
  }
  ConsumerResponse send(const ConsumerRequest& request, bool log_takes_it = true) {
    Effects effects;
    ConsumerResponse response = coordinator->consumer_heartbeat(at, request, topics, effects);
    if (log_takes_it) take(effects);
    return response;
  }
  // Does as it is told, and returns how many partitions it then has.
  std::size_t follow(ConsumerRequest& client) {
    const ConsumerResponse response = send(client);
    EXPECT_EQ(response.error, ErrorCode::none) << response.message;
    client.epoch = response.epoch;
    if (response.assignment) client.owned = response.assignment;
    return client.owned->size();
  }
  void settle_both() {
    for (int round = 0; round < 3; ++round) {
      follow(one);
      follow(two);
    }
  }
  void leave_group(ConsumerRequest client) {
    client.epoch = leaving_epoch;
    EXPECT_EQ(send(client).error, ErrorCode::none);
  }
  const ConsumerGroup& consumers() const { return *coordinator->consumer_group(group); }
  // Keeps the last record of each key, and no tombstone.
  void compact() {
    std::set<Buffer> seen;
    std::vector<Record> kept;
    for (auto each = log.rbegin(); each != log.rend(); ++each)
      if (const EncodedRecord stored = encode(*each); seen.insert(stored.key).second && stored.value)
        kept.insert(kept.begin(), *each);
    log = std::move(kept);
  }

  ConsumerRequest one = consumer("one"), two = consumer("two");
};

}  // namespace edgelog::broker::group
