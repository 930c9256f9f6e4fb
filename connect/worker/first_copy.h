#pragma once
// Says in the log whether a source has copied its whole table yet, so that no query joins a part of it. A failure is
// logged once, and does not stop the source. One thread.
#include <string>

#include "common/rdkafka/client.h"
#include "connect/worker/settings.h"

namespace edgelog::ops {
class Cluster;
}

namespace edgelog::connect {

class FirstCopy {
 public:
  FirstCopy(const rdkafka::KafkaSettings& kafka, const SourceConfig& config) : kafka_(kafka), config_(config) {}

  // Before the topic is created. It marks the copy as incomplete unless the topic has had a record.
  void begin();
  // Whenever the topic has been made equal to the table.
  void complete();

 private:
  Status write(bool is_complete);
  Result<bool> is_topic_empty(ops::Cluster& cluster) const;
  void warn(const Error& error);

  const rdkafka::KafkaSettings& kafka_;
  const SourceConfig& config_;
  Instant next_write_{};
  bool has_warned_ = false;
};

}  // namespace edgelog::connect
