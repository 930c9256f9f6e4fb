#pragma once
// librdkafka's handles, made from settings.
#include <librdkafka/rdkafka.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/config/kafka.h"

namespace edgelog::rdkafka {

using config::KafkaProperties;

struct KafkaSettings {
  std::vector<std::string> brokers;
  KafkaProperties properties;  // librdkafka's, such as security.protocol
  std::string client_id = "edgelog";
  int request_ms = 10'000;  // the limit of each blocking request
};

// Waits at most a second. If librdkafka needs longer, it finishes in the background and calls no callback.
struct DestroyClient {
  void operator()(rd_kafka_t* client) const;
};
using KafkaClient = std::unique_ptr<rd_kafka_t, DestroyClient>;

struct DestroyList {
  void operator()(rd_kafka_topic_partition_list_t* list) const { rd_kafka_topic_partition_list_destroy(list); }
};
using PartitionList = std::unique_ptr<rd_kafka_topic_partition_list_t, DestroyList>;

struct Release {
  void operator()(rd_kafka_error_t* error) const { rd_kafka_error_destroy(error); }
  void operator()(rd_kafka_queue_t* queue) const { rd_kafka_queue_destroy(queue); }
  void operator()(rd_kafka_event_t* event) const { rd_kafka_event_destroy(event); }
  void operator()(rd_kafka_topic_t* topic) const { rd_kafka_topic_destroy(topic); }
  void operator()(const rd_kafka_metadata_t* metadata) const { rd_kafka_metadata_destroy(metadata); }
  void operator()(rd_kafka_NewTopic_t* topic) const { rd_kafka_NewTopic_destroy(topic); }
  void operator()(rd_kafka_ConfigResource_t* resource) const { rd_kafka_ConfigResource_destroy(resource); }
  void operator()(rd_kafka_AdminOptions_t* options) const { rd_kafka_AdminOptions_destroy(options); }
};
template <class T>
using Owned = std::unique_ptr<T, Release>;

struct KafkaCallbacks {
  void* opaque = nullptr;
  void (*error)(rd_kafka_t*, int, const char*, void*) = nullptr;
  void (*rebalance)(rd_kafka_t*, rd_kafka_resp_err_t, rd_kafka_topic_partition_list_t*, void*) = nullptr;
  void (*delivery)(rd_kafka_t*, const rd_kafka_message_t*, void*) = nullptr;
};

// The settings' properties beat `defaults`; nothing beats `fixed`.
Result<KafkaClient> make_client(rd_kafka_type_t type, const KafkaSettings& settings, const KafkaProperties& defaults,
                                const KafkaProperties& fixed, const KafkaCallbacks& callbacks);

// Code::invalid for a property that librdkafka does not know, or that KafkaReader cannot work with.
Status check_properties(const KafkaProperties& properties);

// Keeps the most useful reason of the error callback in `problem`: "all brokers are down" does not replace the cause.
void note_error(int error, const char* reason, std::string& problem);

}  // namespace edgelog::rdkafka
