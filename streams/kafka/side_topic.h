#pragma once
// Follows one of edgelog's small compacted topics, which have one partition. One that does not exist, or that the login
// may not read, is empty. One thread.
#include <memory>
#include <string>

#include "streams/kafka/assignment.h"

namespace edgelog::streams {

class SideTopic {
 public:
  SideTopic(const Assignment& task, std::string topic) : task_(task), place_{std::move(topic), 0} {}

  // Passes on what was added since the last call. If the topic has become shorter, it begins again.
  Status read_on(const Scan::Take& take, const std::atomic<bool>& stop);
  std::int64_t position() const { return position_; }

 private:
  const Assignment& task_;
  const Place place_;
  std::unique_ptr<KafkaReader> reader_;  // opened on first use
  std::int64_t position_ = 0;
};

}  // namespace edgelog::streams
