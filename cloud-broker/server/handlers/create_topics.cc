// CreateTopics (19), versions 0-7. Answered once the topics are durable and have leaders (new_leaders.h). -1 for
// partitions or replication factor means the default. v5+ gives partitions, factor
// and configs back, v7 the topic id. validate_only does every check and nothing else.
// Refuses per topic: 29, 17 (name, collision, internal), 36, 37, 38, 39, 40 (unknown or bad config), 42 (named
// twice), 44 (the broker's bound on topics and partitions, or a name that is held for an undelete), 56.
#include "common/wire/create_topics.h"

#include <map>
#include <set>
#include <utility>

#include "cloud-broker/server/audit_trail.h"
#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"
#include "cloud-broker/server/tiering/tier_service.h"
#include "common/base/client_names.h"

namespace edgelog::broker {

namespace {

using wire::CreateTopicsRequest;
using wire::CreateTopicsResponse;
using wire::ErrorCode;

MetadataDecision refuse(ErrorCode error, std::string why) { return {error, std::move(why), std::nullopt}; }

// Manual assignment: partitions 0..n-1, each on brokers that exist, without repeats.
MetadataDecision check_assignments(const World& world, const CreateTopicsRequest::Topic& topic, NewTopic& wanted) {
  if (topic.num_partitions != -1 || topic.replication_factor != -1) {
    return refuse(ErrorCode::invalid_request,
                  "Both numPartitions or replicationFactor and replicasAssignments were set.");
  }
  std::set<PartitionIndex> indexes;
  for (const auto& each : topic.assignments) {
    if (!indexes.insert(each.partition_index).second)
      return refuse(ErrorCode::invalid_replica_assignment, "A partition is assigned twice.");
    if (Refusal bad = check_replicas(each.broker_ids, brokers_of(world)); bad.error != ErrorCode::none)
      return refuse(bad.error, std::move(bad.message));
    if (each.broker_ids.size() != topic.assignments.front().broker_ids.size())
      return refuse(ErrorCode::invalid_replica_assignment, "All partitions must have equally many replicas.");
  }
  if (indexes.rbegin()->value() + 1 != static_cast<std::int32_t>(indexes.size()) || indexes.begin()->value() != 0) {
    return refuse(ErrorCode::invalid_replica_assignment, "Partitions must be numbered consecutively from 0.");
  }
  wanted.partitions = static_cast<std::int32_t>(indexes.size());
  wanted.replication_factor = static_cast<std::int16_t>(topic.assignments.front().broker_ids.size());
  wanted.replicas.resize(indexes.size());
  for (const auto& each : topic.assignments)
    wanted.replicas[static_cast<std::size_t>(each.partition_index.value())] = each.broker_ids;
  return {};
}

// The gateway, queries and connectors create the topics that they miss.
bool creates_on_demand(const Context& context) {
  return context.client_id.starts_with("edgelog-") && context.client_id != monitor_client_id;
}

MetadataDecision decide(World& world, const Context& context, const CreateTopicsRequest::Topic& topic, bool twice) {
  if (twice) return refuse(ErrorCode::invalid_request, "Duplicate topic name.");
  NewTopic wanted{topic.name, topic.num_partitions, topic.replication_factor, {}, {}};
  MetadataDecision bad;
  if (!topic.assignments.empty()) {
    bad = check_assignments(world, topic, wanted);
  }
  for (const auto& config : topic.configs) {
    if (!config.value)
      return refuse(ErrorCode::invalid_config, "Null value not supported for topic configs: " + config.name);
    wanted.config[config.name] = *config.value;
  }
  if (bad.error == ErrorCode::none) return world.tier->create_topic(wanted, creates_on_demand(context), context.at.now);
  // What is wrong with the name or the configuration is said first.
  MetadataDecision other = world.controller.create({wanted.name, 1, 1, wanted.config, {}}, Uuid{});
  return other.error == ErrorCode::none || other.error == ErrorCode::policy_violation ? bad : other;
}

void fill(CreateTopicsResponse::Topic& out, const TopicRecord::Value& made) {
  out.topic_id = made.id;
  out.num_partitions = made.partitions;
  out.replication_factor = made.replicas.empty() ? std::int16_t{1} : static_cast<std::int16_t>(made.replicas[0].size());
  for (const ConfigRow& row : topic_config_table()) {
    const auto set = made.config.find(std::string(row.name));
    const bool own = set != made.config.end();
    out.configs->push_back({std::string(row.name), own ? set->second : std::string(row.fallback), false,
                            static_cast<std::int8_t>(own ? 1 : 5), false});
  }
}

}  // namespace

void handle_create_topics(World& world, const Context& context, const wire::CreateTopicsRequest& request) {
  const auto collected = collect<CreateTopicsResponse>(world, context);
  std::map<std::string, int> named;
  for (const auto& topic : request.topics) ++named[topic.name];
  collected->response.topics.reserve(named.size());
  for (const auto& topic : request.topics) {
    const int times = std::exchange(named[topic.name], 0);
    if (times == 0) continue;  // it was answered where it was named first
    const std::size_t i = collected->response.topics.size();
    CreateTopicsResponse::Topic& out = collected->response.topics.emplace_back();
    out.name = topic.name;
    out.configs.emplace();  // where there is an error, Kafka sends an empty list and not null
    MetadataDecision decision = i < response_resources_max
                                    ? decide(world, context, topic, times > 1)
                                    : refuse(ErrorCode::policy_violation, "More topics than one request may make.");
    std::optional<TopicRecord::Value> made;
    if (decision.error == ErrorCode::none) made = std::get<TopicRecord>(*decision.record).value;
    if (request.validate_only) decision.record.reset();
    collected->expect();
    world.trail->perform(context, std::move(decision), [collected, i, made](ErrorCode error, std::string why) {
      CreateTopicsResponse::Topic& answer = collected->response.topics[i];
      answer.error_code = error;
      answer.error_message = text_or_null(std::move(why));
      if (error == ErrorCode::none) fill(answer, *made);
      collected->arrive();
    });
  }
  collected->arrive();
}

}  // namespace edgelog::broker
