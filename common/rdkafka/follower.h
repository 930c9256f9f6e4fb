#pragma once
// Reads a topic of ours with librdkafka: from its start, and then what was added. A topic that does not exist is empty.
// One thread.
#include <atomic>
#include <functional>
#include <string>

#include "common/rdkafka/reader.h"
#include "common/refill/topic_cursor.h"

namespace edgelog::rdkafka {

class Follower {
 public:
  using Take = std::function<void(const Record&)>;

  // A call fails once it has got no record for `stall_max`. `forget` is called when the topic turns out to be deleted
  // or replaced; the same call then reads it from its start.
  Follower(std::string topic, Duration stall_max, std::function<void()> forget)
      : topic_(std::move(topic)), stall_max_(stall_max), forget_(std::move(forget)) {}

  // Reads to the end that the topic has at the call. After an error, the next call continues. `reader` has no group,
  // and serves nobody else meanwhile. Code::denied: the login may not read the topic.
  Status read_on(KafkaReader& reader, const Take& take, const std::atomic<bool>& stop);
  void start_again() { cursor_ = {}; }
  bool has_topic() const { return cursor_.has_topic(); }
  // Of a topic with one partition.
  std::int64_t position() const { return cursor_.next(0); }

 private:
  Status read_round(KafkaReader& reader, const Take& take, const std::atomic<bool>& stop);
  Status fetch(KafkaReader& reader, Positions until, const Take& take, const std::atomic<bool>& stop);
  Status pass_on(const KafkaReader& reader, const Record& record, const Positions& until, const Take& take);

  std::string topic_;
  Duration stall_max_;
  std::function<void()> forget_;
  refill::TopicCursor cursor_;
};

}  // namespace edgelog::rdkafka
