#include "common/rdkafka/replaced_topics.h"

#include <fmt/ranges.h>

#include <array>
#include <map>
#include <mutex>
#include <optional>

#include "common/base/client_names.h"

namespace edgelog::rdkafka {
namespace {

// Whether each cluster has given topic ids, by its bootstrap servers. Never destroyed: a client's threads may outlive
// main().
struct KnownClusters {
  std::mutex mutex;  // allow: mutex, because every thread that opens a client asks
  std::map<std::string, std::optional<bool>> gives_ids;
};

KnownClusters& known_clusters() {
  static auto* const known = new KnownClusters;
  return *known;
}

rd_kafka_resp_err_t note_metadata_version(rd_kafka_t*, int, const char*, std::int32_t, std::int16_t api,
                                          std::int16_t version, std::int32_t, std::size_t, std::int64_t,
                                          rd_kafka_resp_err_t error, void* gives_ids) {
  constexpr std::int16_t metadata = 3, first_with_ids = 10;
  const std::scoped_lock lock(known_clusters().mutex);
  if (api == metadata && !error) *static_cast<std::optional<bool>*>(gives_ids) = version >= first_with_ids;
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

void ask_for_metadata(const KafkaProperties& properties, std::optional<bool>* gives_ids) {
  constexpr int wait_ms = 500;
  std::array<char, 512> ignored{};
  rd_kafka_conf_t* const conf = rd_kafka_conf_new();
  for (const auto& [key, value] : properties)
    rd_kafka_conf_set(conf, key.c_str(), value.c_str(), ignored.data(), ignored.size());
  rd_kafka_conf_set_log_cb(conf, nullptr);
  const auto on_new = [](rd_kafka_t* client, const rd_kafka_conf_t*, void* data, char*, std::size_t) {
    return rd_kafka_interceptor_add_on_response_received(client, "topic ids", note_metadata_version, data);
  };
  rd_kafka_conf_interceptor_add_on_new(conf, "topic ids", on_new, gives_ids);
  const KafkaClient client(rd_kafka_new(RD_KAFKA_PRODUCER, conf, ignored.data(), ignored.size()));
  if (!client) return rd_kafka_conf_destroy(conf);
  const rd_kafka_metadata_t* metadata = nullptr;
  if (!rd_kafka_metadata(client.get(), 0, nullptr, &metadata, wait_ms)) rd_kafka_metadata_destroy(metadata);
}

bool may_give_topic_ids(const KafkaSettings& settings, KafkaProperties properties) {
  const std::string servers = fmt::format("{}", fmt::join(settings.brokers, ","));
  std::unique_lock lock(known_clusters().mutex);
  std::optional<bool>& gives_ids = known_clusters().gives_ids[servers];
  if (gives_ids) return *gives_ids;
  lock.unlock();
  properties.insert(properties.end(), {{"bootstrap.servers", servers}, {"client.id", settings.client_id}});
  properties.insert(properties.end(), settings.properties.begin(), settings.properties.end());
  ask_for_metadata(properties, &gives_ids);
  lock.lock();
  return gives_ids.value_or(true);
}

}  // namespace

KafkaProperties survive_replaced_topics(const KafkaSettings& settings) {
  constexpr int first_affected = 0x02040000, first_repaired = 0x020a0000;
  if (rd_kafka_version() < first_affected || rd_kafka_version() >= first_repaired) return {};
  KafkaProperties properties{{"client.software.name", std::string(software_without_topic_ids)}};
  if (may_give_topic_ids(settings, properties)) properties.emplace_back("metadata.max.age.ms", "100");
  return properties;
}

}  // namespace edgelog::rdkafka
