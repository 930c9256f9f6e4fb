#pragma once
// Follows one of edgelog's small compacted topics, which have one partition. One that does not exist, or that the login
// may not read, is empty. One thread.
#include <memory>
#include <string>

#include "streams/kafka/assignment.h"

namespace edgelog::streams {

class SideTopic {
 public:
  SideTopic(const KafkaSettings& kafka, const Query& query, std::string topic)
      : kafka_(kafka), query_(query), place_{std::move(topic), 0} {}
  SideTopic(const Assignment& task, std::string topic)
      : SideTopic(task.environment.kafka, task.query, std::move(topic)) {}

  // Passes on what was added since the last call. If the topic has become shorter, it begins again.
  Status read_on(const Scan::Take& take, const std::atomic<bool>& stop);
  std::int64_t position() const { return position_; }
  // Closes its client until the next call.
  void disconnect() { reader_.reset(); }

 private:
  const KafkaSettings& kafka_;
  const Query& query_;
  const Place place_;
  std::unique_ptr<KafkaReader> reader_;  // opened on first use
  std::int64_t position_ = 0;
};

}  // namespace edgelog::streams
