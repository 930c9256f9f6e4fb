#pragma once
// What a union read needs to know of the log, and librdkafka does not tell: a topic's id, and the producer of each
// record. It fetches the batches once more with our own client, and reads only their headers. One thread.
#include <map>
#include <memory>
#include <vector>

#include "common/rdkafka/client.h"
#include "lake/reader/offers.h"

namespace edgelog::lake {

// The worker's brokers and login. Code::invalid for security settings that only librdkafka knows.
Result<ops::ClusterOptions> own_client_options(const rdkafka::KafkaSettings& kafka);

class Senders {
 public:
  explicit Senders(ops::ClusterOptions options) : cluster_(std::move(options)) {}

  Result<Uuid> topic_id(const std::string& topic);
  // As of the last topic_id().
  const std::string& cluster_id() const { return cluster_.id(); }
  // The topics that an undeleted one continues, the oldest first.
  Result<std::vector<Uuid>> previous_ids(const std::string& topic);
  // Whether that lake has announced the topic before it existed, and has not read it since.
  Result<bool> was_awaited(const std::string& lake, const std::string& topic);
  // The topic that this one continues, if `edgelog migrate` has said so.
  Result<std::optional<ops::FormerTopic>> former_topic(const std::string& topic);
  // The offset at which the log leaves that leader epoch, or -1 if it has never reached it.
  Result<std::int64_t> end_of_epoch(const std::string& topic, std::int32_t partition, std::int64_t epoch);

  struct Run {
    std::int64_t end = 0;                       // It has the offsets below this one.
    std::optional<std::int64_t> producer = {};  // Nothing if the log has deleted them meanwhile.
  };
  // Divides the offsets [from, to) by their producers, in order.
  Result<std::vector<Run>> runs(const std::string& topic, PartitionIndex partition, std::int64_t from, std::int64_t to);

 private:
  Status extend(const std::string& topic, PartitionIndex partition, std::int64_t to, std::vector<Run>& runs);

  ops::Cluster cluster_;
};

}  // namespace edgelog::lake
