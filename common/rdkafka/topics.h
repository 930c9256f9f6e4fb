#pragma once
// Creates topics, and reads and changes their settings, with any client. All calls block.
#include <map>
#include <string>

#include "common/rdkafka/client.h"

namespace edgelog::rdkafka {

// Three days. One pass of compaction removes a deleted row's values, and the next its key.
inline constexpr const char *compaction_lag_name = "max.compaction.lag.ms", *compaction_lag_ms = "259200000";

// Like the gateway's topics, it gets three replicas, two of which must have each record, where three brokers are up,
// and otherwise the cluster's default. False if the topic exists already.
Result<bool> create_topic(rd_kafka_t* client, const std::string& topic, int partitions, const KafkaProperties& settings,
                          int wait_ms);
// Empty for a user who may not read them.
Result<std::map<std::string, std::string>> topic_settings(rd_kafka_t* client, const std::string& topic, int wait_ms);
// Changes nothing if the topic has a value of its own for `name`.
Status set_unless_chosen(rd_kafka_t* client, const std::string& topic, const std::string& name,
                         const std::string& value, int wait_ms);

}  // namespace edgelog::rdkafka
