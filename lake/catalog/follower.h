#pragma once
// Reads a topic from its start, and on each further call what was added. One thread.
#include <atomic>
#include <functional>

#include "common/rdkafka/reader.h"

namespace edgelog::catalog {

class Follower {
 public:
  using Take = std::function<void(std::string_view key, const rdkafka::Record& record)>;

  static Result<Follower> open(const rdkafka::KafkaSettings& kafka, std::string topic);

  // Ok once it has reached the end that the topic had at the call. A topic that does not exist counts as empty. After
  // an error, the next call continues.
  Status catch_up(const std::atomic<bool>& stop, const Take& take);
  rdkafka::KafkaReader& log() { return *log_; }
  // How often it has begun at the start of the topic.
  std::int64_t starts() const { return starts_; }

 private:
  Follower(std::unique_ptr<rdkafka::KafkaReader> log, std::string topic)
      : log_(std::move(log)), topic_(std::move(topic)) {}

  std::unique_ptr<rdkafka::KafkaReader> log_;
  std::string topic_;
  std::int64_t starts_ = 0;
  std::uint64_t generation_ = 0;
};

}  // namespace edgelog::catalog
