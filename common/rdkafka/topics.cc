#include "common/rdkafka/topics.h"

#include <fmt/format.h>

#include <array>

#include "common/rdkafka/remedy.h"
#include "common/wire/safe_topic.h"

namespace edgelog::rdkafka {
namespace {

template <class Send>
Result<Owned<rd_kafka_event_t>> admin_request(rd_kafka_t* client, const std::string& what, int wait_ms, Send send) {
  std::array<char, 256> ignored{};
  const Owned<rd_kafka_queue_t> queue(rd_kafka_queue_new(client));
  const Owned<rd_kafka_AdminOptions_t> options(rd_kafka_AdminOptions_new(client, RD_KAFKA_ADMIN_OP_ANY));
  rd_kafka_AdminOptions_set_request_timeout(options.get(), wait_ms, ignored.data(), ignored.size());
  rd_kafka_AdminOptions_set_operation_timeout(options.get(), wait_ms, ignored.data(), ignored.size());
  send(options.get(), queue.get());
  Owned<rd_kafka_event_t> event(rd_kafka_queue_poll(queue.get(), wait_ms + 5'000));
  if (!event) return Error{Code::timeout, what + ": no answer"};
  if (rd_kafka_event_error(event.get())) return Error{Code::io, what + ": " + rd_kafka_event_error_string(event.get())};
  return event;
}

Result<std::size_t> count_brokers(rd_kafka_t* client, const std::string& topic, int wait_ms) {
  const rd_kafka_metadata_t* metadata = nullptr;
  if (const auto error = rd_kafka_metadata(client, 1, nullptr, &metadata, wait_ms))
    return Error{Code::io, fmt::format("create topic {}: look up the brokers: {}", topic, error_text(error))};
  const Owned<const rd_kafka_metadata_t> owner(metadata);
  return static_cast<std::size_t>(metadata->broker_cnt);
}

// `only_own` leaves out the broker's defaults. A refusal is then an error, lest it pass for a topic without settings.
Result<std::map<std::string, std::string>> read_topic_settings(rd_kafka_t* client, const std::string& topic,
                                                               bool only_own, int wait_ms) {
  const Owned<rd_kafka_ConfigResource_t> wanted(rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic.c_str()));
  const std::string what = "look up settings of topic " + topic;
  const auto event = admin_request(client, what, wait_ms, [&](auto* options, auto* queue) {
    rd_kafka_ConfigResource_t* one = wanted.get();
    rd_kafka_DescribeConfigs(client, &one, 1, options, queue);
  });
  if (!event) return event.error();
  std::size_t resources = 0, count = 0;
  const auto* const* found =
      rd_kafka_DescribeConfigs_result_resources(rd_kafka_event_DescribeConfigs_result(event->get()), &resources);
  const auto* const* entries = resources == 0 ? nullptr : rd_kafka_ConfigResource_configs(found[0], &count);
  if (only_own && count == 0) return Error{Code::io, what + ": the broker shows this user none"};
  std::map<std::string, std::string> settings;
  for (std::size_t i = 0; i < count; ++i) {
    const bool is_own = rd_kafka_ConfigEntry_source(entries[i]) == RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG;
    if (const char* value = rd_kafka_ConfigEntry_value(entries[i]); value != nullptr && (is_own || !only_own))
      settings[rd_kafka_ConfigEntry_name(entries[i])] = value;
  }
  return settings;
}

Result<bool> ask_to_create(rd_kafka_t* client, const std::string& topic, int partitions,
                           const wire::TopicChoice& choice, int wait_ms) {
  std::array<char, 256> text{};
  const Owned<rd_kafka_NewTopic_t> wanted(
      rd_kafka_NewTopic_new(topic.c_str(), partitions, choice.replicas, text.data(), text.size()));
  if (!wanted) return Error{Code::invalid, fmt::format("topic {}: {}", topic, text.data())};
  for (const auto& [name, value] : choice.all_settings())
    rd_kafka_NewTopic_set_config(wanted.get(), name.c_str(), value.c_str());
  const auto event = admin_request(client, "create topic " + topic, wait_ms, [&](auto* options, auto* queue) {
    rd_kafka_NewTopic_t* one = wanted.get();
    rd_kafka_CreateTopics(client, &one, 1, options, queue);
  });
  if (!event) return event.error();
  std::size_t count = 0;
  const auto* const* results =
      rd_kafka_CreateTopics_result_topics(rd_kafka_event_CreateTopics_result(event->get()), &count);
  const rd_kafka_resp_err_t error = count == 0 ? RD_KAFKA_RESP_ERR_NO_ERROR : rd_kafka_topic_result_error(results[0]);
  if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return true;
  if (error == RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS) return false;
  if (wire::refuses_a_setting(error) && !choice.optional.empty())
    return ask_to_create(client, topic, partitions, {choice.replicas, choice.settings}, wait_ms);
  const char* reason = rd_kafka_topic_result_error_string(results[0]);
  return Error{Code::io, fmt::format("create topic {}: {}", topic, with_remedy(reason))};
}

}  // namespace

Result<bool> create_topic(rd_kafka_t* client, const std::string& topic, int partitions, const KafkaProperties& settings,
                          int wait_ms) {
  const auto brokers = TAKE(count_brokers(client, topic, wait_ms));
  const wire::TopicChoice wanted{.settings = {settings.begin(), settings.end()}};
  return ask_to_create(client, topic, partitions, wire::safe_topic(topic, wanted, brokers), wait_ms);
}

Result<std::map<std::string, std::string>> topic_settings(rd_kafka_t* client, const std::string& topic, int wait_ms) {
  return read_topic_settings(client, topic, false, wait_ms);
}

// librdkafka 2.0 has only the request that replaces all of a topic's settings.
Status set_unless_chosen(rd_kafka_t* client, const std::string& topic, const std::string& name,
                         const std::string& value, int wait_ms) {
  auto settings = TAKE(read_topic_settings(client, topic, true, wait_ms));
  if (!settings.emplace(name, value).second) return Ok{};
  const Owned<rd_kafka_ConfigResource_t> wanted(rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic.c_str()));
  for (const auto& [key, text] : settings) rd_kafka_ConfigResource_set_config(wanted.get(), key.c_str(), text.c_str());
  const std::string what = fmt::format("set {} of topic {}", name, topic);
  const auto event = admin_request(client, what, wait_ms, [&](auto* options, auto* queue) {
    rd_kafka_ConfigResource_t* one = wanted.get();
    rd_kafka_AlterConfigs(client, &one, 1, options, queue);
  });
  if (!event) return event.error();
  std::size_t count = 0;
  const auto* const* results =
      rd_kafka_AlterConfigs_result_resources(rd_kafka_event_AlterConfigs_result(event->get()), &count);
  if (count == 0 || !rd_kafka_ConfigResource_error(results[0])) return Ok{};
  return Error{Code::io, fmt::format("{}: {}", what, error_text(rd_kafka_ConfigResource_error(results[0])))};
}

}  // namespace edgelog::rdkafka
