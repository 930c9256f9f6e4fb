#pragma once
// A source's topic is compacted often enough to forget a deleted row within a week. One thread.
#include "common/rdkafka/writer.h"
#include "connect/port/report.h"
#include "connect/worker/settings.h"

namespace edgelog::connect {

// While it lives, a running source's state names the command if its topic has no max.compaction.lag.ms.
class SourceTopic {
 public:
  SourceTopic(rdkafka::KafkaWriter& writer, const rdkafka::KafkaSettings& kafka, const SourceConfig& config,
              Report& report);
  ~SourceTopic() { report_.state = std::move(tell_state_); }
  SourceTopic(const SourceTopic&) = delete;
  SourceTopic& operator=(const SourceTopic&) = delete;

  // Creates the topic. One that exists gets a lag unless it has its own, if this login may change it.
  Status prepare();

 private:
  bool lacks_lag();

  rdkafka::KafkaWriter& writer_;
  const int request_ms_;
  const std::string topic_;
  Report& report_;
  decltype(Report::state) tell_state_;
  bool lacks_lag_ = false;
  Instant check_at_{};
};

}  // namespace edgelog::connect
