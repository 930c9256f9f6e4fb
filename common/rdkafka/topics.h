#pragma once
// Creates topics and reads their settings, with any client. Both calls block.
#include <map>
#include <string>

#include "common/rdkafka/client.h"

namespace edgelog::rdkafka {

// Like the gateway's topics, it gets three replicas, two of which must have each record, where three brokers are up,
// and otherwise the cluster's default. False if the topic exists already.
Result<bool> create_topic(rd_kafka_t* client, const std::string& topic, int partitions, const KafkaProperties& settings,
                          int wait_ms);
// Empty for a user who may not read them.
Result<std::map<std::string, std::string>> topic_settings(rd_kafka_t* client, const std::string& topic, int wait_ms);

}  // namespace edgelog::rdkafka
