#pragma once
// Creates topics and reads their settings, with any client. Both calls block.
#include <map>
#include <string>

#include "common/rdkafka/client.h"

namespace edgelog::rdkafka {

// With the cluster's default replication. False if the topic exists already.
Result<bool> create_topic(rd_kafka_t* client, const std::string& topic, int partitions, const KafkaProperties& settings,
                          int wait_ms);
// Empty for a user who may not read them.
Result<std::map<std::string, std::string>> topic_settings(rd_kafka_t* client, const std::string& topic, int wait_ms);

}  // namespace edgelog::rdkafka
