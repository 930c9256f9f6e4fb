// DescribeConfigs (32), versions 0-4. A topic's whole configuration, what was set (source 1) and the defaults
// (5), by Kafka's names; of this broker what tools read of one. Keys null or none: all, else those named.
// Groups, loggers and client metrics have no settings here, so their lists are empty.
// Refuses per resource: 29, 3 (unknown topic), 17 (impossible name), 42 (other broker, other resource
// type, too many resources).
#include "common/wire/describe_configs.h"

#include <algorithm>
#include <set>

#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/operator_configs.h"
#include "cloud-broker/server/handlers/shared.h"
#include "common/wire/digest_states.h"
#include "common/wire/operator_configs.h"

namespace edgelog::broker {

namespace {

using wire::DescribeConfigsRequest;
using wire::DescribeConfigsResponse;
using wire::ErrorCode;
using Entry = DescribeConfigsResponse::Resource::Config;

enum ResourceType : std::int8_t {
  topic_resource = 2,
  broker_resource = 4,
  logger_resource = 8,
  client_metrics_resource = 16,
  group_resource = 32
};
enum Source : std::int8_t { topic_source = 1, static_broker_source = 4, default_source = 5 };

// One description takes about 20 KiB of memory. So a request gets one for each topic that exists, and this many more.
constexpr std::size_t spare_descriptions = 100;

bool asked_for(const DescribeConfigsRequest::Resource& resource, std::string_view name) {
  const auto& keys = resource.configuration_keys;
  return !keys || keys->empty() || std::find(keys->begin(), keys->end(), name) != keys->end();
}

Entry topic_entry(const ConfigRow& row, const TopicConfig& config, bool synonyms) {
  Entry entry;
  const auto set = config.find(std::string(row.name));
  const bool own = set != config.end();
  entry.name = row.name;
  entry.value = own ? set->second : std::string(row.fallback);
  entry.is_default = !own;
  entry.config_source = own ? topic_source : default_source;
  entry.config_type = static_cast<std::int8_t>(row.type);
  if (synonyms) {
    if (own) entry.synonyms.push_back({std::string(row.name), entry.value, topic_source});
    entry.synonyms.push_back({std::string(row.broker_name), std::string(row.fallback), default_source});
  }
  return entry;
}

void describe_topic(const World& world, const DescribeConfigsRequest::Resource& wanted, bool synonyms,
                    DescribeConfigsResponse::Resource& out) {
  if (refuse_topic_name(wanted.resource_name)) {
    out.error_code = ErrorCode::invalid_topic;
    return;
  }
  const Topic* topic = world.controller.find(wanted.resource_name);
  if (topic == nullptr) {
    out.error_code = ErrorCode::unknown_topic_or_partition;
    out.error_message = "This server does not host this topic-partition.";
    return;
  }
  for (const ConfigRow& row : topic_config_table()) {
    if (asked_for(wanted, row.name)) out.configs.push_back(topic_entry(row, topic->config, synonyms));
  }
  if (!topic->config.contains(previous_ids_config) || !asked_for(wanted, previous_ids_config)) return;
  out.configs.push_back(topic_entry({previous_ids_config, ConfigType::list, "", "", ""}, topic->config, false));
  out.configs.back().read_only = true;
}

struct BrokerEntry {
  std::string name, value;
  ConfigType type;
};

std::string advertised_listeners(const BrokerSettings& settings) {
  std::string all;
  const auto add = [&](const Advertised& each) {
    all += fmt::format("{}{}://{}:{}", all.empty() ? "" : ",", each.listener, each.host, each.port);
  };
  if (settings.advertised_port != 0) add({"PLAINTEXT", settings.advertised_host, settings.advertised_port});
  for (const ListenerSettings& each : settings.listeners) add(each.address);
  return all;
}

std::vector<BrokerEntry> broker_entries(const World& world) {
  const BrokerSettings& settings = world.settings;
  const std::string node = std::to_string(settings.node.value());
  const auto millis = [](Duration d) { return std::to_string(to_millis(d)); };
  std::vector<BrokerEntry> entries{
      {"advertised.listeners", advertised_listeners(settings), ConfigType::string},
      {"auto.create.topics.enable", settings.auto_create_topics ? "true" : "false", ConfigType::boolean},
      {"broker.id", node, ConfigType::int32},
      {"default.replication.factor", "1", ConfigType::int32},
      {"delete.topic.enable", "true", ConfigType::boolean},
      {"fetch.max.bytes", std::to_string(settings.fetch_bytes_max), ConfigType::int32},
      {"group.consumer.heartbeat.interval.ms", millis(settings.groups.consumer_heartbeat_interval), ConfigType::int32},
      {"group.consumer.session.timeout.ms", millis(settings.groups.consumer_session_timeout), ConfigType::int32},
      {"group.initial.rebalance.delay.ms", millis(settings.groups.initial_rebalance_delay), ConfigType::int32},
      {"group.max.session.timeout.ms", millis(settings.groups.session_timeout_max), ConfigType::int32},
      {"group.min.session.timeout.ms", millis(settings.groups.session_timeout_min), ConfigType::int32},
      {"inter.broker.protocol.version", "3.9", ConfigType::string},  // consoles choose their features by it
      {"node.id", node, ConfigType::int32},
      {"transaction.max.timeout.ms", millis(settings.transactions.timeout_max), ConfigType::int32},
      {"transaction.state.log.num.partitions", std::to_string(transaction_partitions), ConfigType::int32},
      {"transactional.id.expiration.ms", millis(settings.transactions.id_retention), ConfigType::int64},
      {"producer.id.expiration.ms", "86400000", ConfigType::int32},
      {"edgelog.producer.memory.ms", std::to_string(world.settings.agent_producer_memory_ms), ConfigType::int64},
      {"num.partitions", std::to_string(settings.controller.default_partitions), ConfigType::int32},
      {"offset.metadata.max.bytes", std::to_string(settings.groups.offset_metadata_max), ConfigType::int32},
      {"offsets.retention.minutes", std::to_string(to_millis(settings.groups.offsets_retention) / 60'000),
       ConfigType::int32},
      {"offsets.topic.num.partitions", std::to_string(settings.controller.offsets_partitions), ConfigType::int32},
  };
  for (const ConfigRow& row : topic_config_table()) {
    entries.push_back({std::string(row.broker_name), std::string(row.fallback), row.type});
  }
  std::sort(entries.begin(), entries.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return entries;
}

void describe_broker(const World& world, const DescribeConfigsRequest::Resource& wanted, bool synonyms,
                     DescribeConfigsResponse::Resource& out) {
  if (wanted.resource_name != std::to_string(world.settings.node.value())) {
    // An empty name asks for the cluster's dynamic defaults, of which there are none.
    if (wanted.resource_name.empty()) return;
    out.error_code = ErrorCode::invalid_request;
    out.error_message = text_or_null("Unexpected broker id, expected " + std::to_string(world.settings.node.value()) +
                                     ", but received " + wanted.resource_name);
    return;
  }
  for (const BrokerEntry& each : broker_entries(world)) {
    if (!asked_for(wanted, each.name)) continue;
    Entry entry;
    entry.name = each.name;
    entry.value = each.value;
    entry.read_only = true;
    entry.config_source = static_broker_source;
    entry.config_type = static_cast<std::int8_t>(each.type);
    if (synonyms) entry.synonyms.push_back({each.name, each.value, static_broker_source});
    out.configs.push_back(std::move(entry));
  }
}

std::string_view without_stamp(std::string_view state) {
  return state.starts_with(wire::offset_digests_state) ? wire::offset_digests_state : state;
}

// A request gets each state once, since it may look at every partition. `told` has the names so far.
void describe_states(World& world, const DescribeConfigsRequest::Resource& wanted, WallMillis wall,
                     std::set<std::string_view>& told, DescribeConfigsResponse::Resource& out) {
  if (!wanted.configuration_keys || out.error_code != ErrorCode::none) return;
  // Among other keys they would come without the right that they need.
  const auto is_state = [](const std::string& key) { return key.starts_with(wire::state_prefix); };
  if (!std::ranges::all_of(*wanted.configuration_keys, is_state)) return;
  for (const std::string& name : *wanted.configuration_keys) {
    if (wanted.resource_name.empty() && name != wire::metadata_digest_state) continue;
    if (!told.insert(without_stamp(name)).second) continue;
    Entry entry;
    entry.name = name;
    entry.value = operator_state(world, name, wall);
    entry.read_only = true;
    entry.config_source = static_broker_source;
    entry.config_type = static_cast<std::int8_t>(ConfigType::string);
    if (entry.value) out.configs.push_back(std::move(entry));
  }
}

}  // namespace

void handle_describe_configs(World& world, const Context& context, const wire::DescribeConfigsRequest& request) {
  const auto collected = collect<wire::DescribeConfigsResponse>(world, context);
  auto& response = collected->response;
  std::set<std::string_view> states;
  std::size_t descriptions_left = world.controller.topics().size() + spare_descriptions;
  for (const auto& wanted : request.resources) {
    auto& out = response.results.emplace_back();
    out.resource_type = wanted.resource_type;
    out.resource_name = wanted.resource_name;
    if (response.results.size() > response_resources_max || descriptions_left == 0) {
      out.error_code = ErrorCode::invalid_request;
      out.error_message = "More resources than one request may name.";
    } else if (wanted.resource_type == topic_resource) {
      describe_topic(world, wanted, request.include_synonyms, out);
    } else if (wanted.resource_type == broker_resource) {
      describe_broker(world, wanted, request.include_synonyms, out);
      describe_states(world, wanted, context.at.wall, states, out);
    } else if (wanted.resource_type == logger_resource) {
      if (wanted.resource_name != std::to_string(world.settings.node.value()))
        out.error_code = ErrorCode::invalid_request;
    } else if (wanted.resource_type == group_resource || wanted.resource_type == client_metrics_resource) {
      if (wanted.resource_name.empty()) out.error_code = ErrorCode::invalid_request;
    } else {
      out.error_code = ErrorCode::invalid_request;
      out.error_message = "Unsupported resource type: " + std::to_string(wanted.resource_type);
    }
    if (!out.configs.empty()) --descriptions_left;
    if (out.error_code == ErrorCode::none) out.error_message = "";  // as Kafka, which has null for none elsewhere
    if (wanted.resource_type != topic_resource) continue;
    collected->expect();
    world.waits.when(world.metadata.partition(), world.metadata.told_from(wanted.resource_name),
                     [collected, number = response.results.size() - 1](CommitResult result) {
                       if (result != CommitResult::committed) {
                         auto& shown = collected->response.results[number];
                         shown.configs.clear();
                         shown.error_code = wire::ErrorCode::leader_not_available;
                       }
                       collected->arrive();
                     });
  }
  collected->arrive();
}

}  // namespace edgelog::broker
