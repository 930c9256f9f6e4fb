#include "ops/kafka/topics.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>

#include "common/config/nearest.h"
#include "common/wire/backup.h"
#include "common/wire/create_partitions.h"
#include "common/wire/create_topics.h"
#include "common/wire/delete_topics.h"
#include "common/wire/describe_configs.h"
#include "common/wire/describe_log_dirs.h"
#include "common/wire/incremental_alter_configs.h"
#include "common/wire/list_offsets.h"
#include "common/wire/safe_topic.h"
#include "ops/kafka/brokers.h"
#include "ops/kafka/reader.h"

namespace edgelog::ops {
namespace {

constexpr std::int8_t topic_resource = 2, set_on_topic = 1;  // KIP-133, KIP-226
constexpr std::int8_t set_operation = 0, delete_operation = 1;

struct OffsetQuery {
  std::int64_t time_ms;
  std::int64_t Partition::* into;
  bool committed_only = false;
  bool is_optional = false;  // The command does without the answer rather than wait for a bucket.
  bool takes_timestamp = false;
  bool none_is_end = false;  // for a time after the last event
  wire::Millis optional_wait{500};
};

Status check_listed(wire::ErrorCode code, const std::string& topic, PartitionIndex index, const OffsetQuery& query) {
  if (code == wire::ErrorCode::none) return Ok{};
  const std::string subject = fmt::format("topic {}, partition {}", topic, index.value());
  if (code == wire::ErrorCode::unknown_topic_or_partition)  // its leader has not heard of it yet
    return check(wire::ErrorCode::leader_not_available, subject);
  if (query.time_ms >= 0 &&
      (code == wire::ErrorCode::kafka_storage_error || code == wire::ErrorCode::request_timed_out))
    return check(code, subject,
                 "the search by time needs events that the bucket has not delivered; `edgelog status` says why");
  return check(code, subject);
}

// One request to each leader. Goes on after an error and returns the last one.
Status list_offsets(Cluster& cluster, std::vector<Topic>& topics, const OffsetQuery& query) {
  std::map<NodeId, wire::ListOffsetsRequest> requests;
  for (const Topic& topic : topics)
    for (const Partition& partition : topic.partitions) {
      auto& asked = requests[partition.leader].topics;
      if (asked.empty() || asked.back().name != topic.name) asked.push_back({topic.name, {}});
      asked.back().partitions.push_back({partition.index, LeaderEpoch{-1}, query.time_ms});
    }
  Status status = Ok{};
  for (auto& [node, request] : requests) {
    request.isolation_level = query.committed_only ? 1 : 0;
    // The broker gives up before this client does, so that its answer tells the cause.
    request.timeout_ms = wire::Millis{cluster.timeout_ms().value() / 2};
    if (query.is_optional) request.timeout_ms = std::min(request.timeout_ms, query.optional_wait);
    const auto response = cluster.ask<wire::ListOffsetsResponse>(node, request);
    if (!response) {
      status = Error{response.error().code,
                     fmt::format("topic {}, partition {}: {}", request.topics[0].name,
                                 request.topics[0].partitions[0].partition_index.value(), response.error().what)};
      continue;
    }
    for (const auto& topic : response->topics)
      for (const auto& told : topic.partitions) {
        Partition* partition = find_partition(topics, topic.name, told.partition_index);
        if (const Status listed = check_listed(told.error_code, topic.name, told.partition_index, query); !listed)
          status = listed;
        else if (partition && told.offset.value() >= 0)
          partition->*query.into = query.takes_timestamp ? told.timestamp : told.offset.value();
        else if (partition && query.none_is_end)
          partition->*query.into = partition->end;
      }
  }
  return status;
}

// The answer of each partition, or `unknown` if it has none. `query.into` is Partition::start.
Result<Offsets> answers_of(Cluster& cluster, const Topic& topic, const OffsetQuery& query) {
  std::vector<Topic> topics{topic};
  for (Partition& partition : topics[0].partitions) partition.start = unknown;
  TRY(list_offsets(cluster, topics, query));
  Offsets answers;
  for (const Partition& partition : topics[0].partitions) answers.push_back(partition.start);
  return answers;
}

Result<std::int64_t> search_by_reading(Cluster& cluster, const std::string& topic, Range range, std::int64_t time_ms) {
  std::optional<std::int64_t> found;
  const Reader::Visit check_time = [&](const EventView& event) {
    if (event.time_ms >= time_ms) found = event.offset;
    return !found;
  };
  Reader reader(cluster);
  while (!found && range.size() > 0) TRY(reader.read_some(topic, range, check_time));
  return found.value_or(range.to);
}

// Apache Kafka searches only the first segment that has ever held such a time, and finds nothing if DeleteRecords has
// taken those records from it. Its greatest timestamp then contradicts that answer. Versions before 3.0 cannot tell it.
Status mend_search(Cluster& cluster, const Topic& topic, std::int64_t time_ms, Offsets& found) {
  constexpr std::int64_t greatest_timestamp = -3;  // KIP-734
  if (time_ms >= wire::present_leader_epoch) return Ok{};
  const auto epochs = TAKE(answers_of(cluster, topic, {wire::present_leader_epoch, &Partition::start}));
  if (std::ranges::count(epochs, unknown) == 0) return Ok{};  // our own broker
  const auto greatest =
      answers_of(cluster, topic, {.time_ms = greatest_timestamp, .into = &Partition::start, .takes_timestamp = true});
  if (!greatest) return greatest.error().code == Code::timeout ? Status(greatest.error()) : Status(Ok{});
  // This search also sees open transactions, and what has arrived since the first one.
  const auto again = answers_of(cluster, topic, {time_ms, &Partition::start});
  const auto starts = answers_of(cluster, topic, {at_start, &Partition::start});
  TRY(again);
  TRY(starts);
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (found[i] != unknown || (*again)[i] != unknown || (*greatest)[i] < time_ms) continue;
    const Partition& partition = topic.partitions[i];
    const auto offset =
        TAKE(search_by_reading(cluster, topic.name, {partition.index, (*starts)[i], partition.end}, time_ms));
    found[i] = offset;
  }
  return Ok{};
}

// The topic has its ends already. They stay where no event is that late.
Status move_ends_to(Cluster& cluster, Topic& topic, std::int64_t time_ms) {
  auto found = TAKE(answers_of(cluster, topic, {time_ms, &Partition::start, true}));
  if (std::ranges::count(found, unknown) > 0) TRY(mend_search(cluster, topic, time_ms, found));
  for (std::size_t i = 0; i < found.size(); ++i)
    if (found[i] != unknown) topic.partitions[i].end = found[i];
  return Ok{};
}

void take_log_dir(const wire::DescribeLogDirsResponse::Result& dir, Node& node, std::vector<Topic>& topics) {
  add_known<std::int64_t>(node.log_bytes, 0);
  add_known(node.disk_free_bytes, dir.usable_bytes);
  node.directory = dir.log_dir;
  for (const auto& topic : dir.topics)
    for (const auto& replica : topic.partitions) {
      add_known(node.log_bytes, replica.partition_size);
      if (Partition* partition = find_partition(topics, topic.name, replica.partition_index))
        partition->bytes = std::max(partition->bytes, replica.partition_size);
    }
}

Status check_results(const std::string& topic, const auto& results) {
  for (const auto& result : results) {
    if (result.error_code == wire::ErrorCode::topic_already_exists)
      return Error{Code::exists, fmt::format("topic {} exists already; `edgelog topic set` changes it", topic)};
    TRY(check(result.error_code, "topic " + topic, result.error_message));
  }
  return Ok{};
}

// Sends a change of one topic to the controller. `results` is the response's list with the one outcome.
template <class Response, class Results>
Status change_topic(Cluster& cluster, const std::string& topic, const auto& request, Results Response::* results) {
  return cluster.retrying([&]() -> Status {
    const auto response = cluster.ask<Response>(cluster.controller(), request);
    if (!response) return response.error();
    return check_results(topic, *response.*results);
  });
}

// A broker names a setting that it does not know, but not the nearest. Any topic lists them all.
Status with_nearest_setting(Cluster& cluster, Status outcome, const SettingChanges& changes) {
  if (outcome || cluster.topics().empty()) return outcome;
  const Error& refusal = outcome.error();
  for (const auto& [name, value] : changes) {
    if (refusal.what.find(fmt::format("Unknown topic config name: {} ", name)) == std::string::npos) continue;
    std::vector<std::string> known;
    if (const auto settings = topic_settings(cluster, cluster.topics().front().name))
      for (const TopicSetting& setting : *settings) known.push_back(setting.name);
    return Error{refusal.code, refusal.what + config::did_you_mean(name, known)};
  }
  return outcome;
}

// Our own brokers give a topic three replicas, or five among five brokers, and a majority acknowledges from its disks.
bool replicates_safely(Cluster& cluster, const NewTopic& topic) {
  return topic.replicas < 1 && std::ssize(cluster.brokers()) >= wire::safe_replicas && memberships(cluster);
}

wire::TopicChoice choice_for(Cluster& cluster, const NewTopic& topic) {
  wire::TopicChoice wanted{topic.replicas};
  for (const auto& [name, value] : topic.settings) {
    const bool only_tunes = topic.name.starts_with("edgelog.") && name.starts_with("segment.");
    if (value) (only_tunes ? wanted.optional : wanted.settings)[name] = *value;
  }
  const bool is_safe = replicates_safely(cluster, topic);
  wire::TopicChoice chosen = wire::safe_topic(topic.name, wanted, cluster.brokers().size());
  if (is_safe) wanted.optional = std::move(chosen.optional);
  return is_safe ? wanted : chosen;
}

Status ask_to_create(Cluster& cluster, const NewTopic& topic, wire::TopicChoice choice) {
  const auto attempt = [&]() -> Result<wire::CreateTopicsResponse> {
    wire::CreateTopicsRequest request{{{topic.name, topic.partitions, choice.replicas}}, cluster.timeout_ms()};
    for (const auto& [name, value] : choice.all_settings()) request.topics[0].configs.push_back({name, value});
    return cluster.ask<wire::CreateTopicsResponse>(cluster.controller(), request);
  };
  return cluster.retrying([&]() -> Status {
    auto response = TAKE(attempt());
    const auto is_refused = [](const auto& result) { return wire::refuses_a_setting(wire::code(result.error_code)); };
    if (!choice.optional.empty() && std::ranges::any_of(response.topics, is_refused)) {
      choice.optional.clear();
      response = TAKE(attempt());
    }
    return check_results(topic.name, response.topics);
  });
}

}  // namespace

Result<Offsets> offsets_at(Cluster& cluster, const std::string& name, std::int64_t time_ms) {
  std::vector<Topic> topics;
  const auto attempt = [&]() -> Status {
    const auto topic = TAKE(cluster.topic(name));
    topics = {topic};
    TRY(list_offsets(cluster, topics, {time_ms >= 0 ? at_end : time_ms, &Partition::end, true}));
    return time_ms >= 0 ? move_ends_to(cluster, topics[0], time_ms) : Ok{};
  };
  TRY(cluster.retrying(attempt));
  Offsets offsets;
  for (const Partition& partition : topics[0].partitions) offsets.push_back(partition.end);
  return offsets;
}

void add_offsets(Cluster& cluster, std::vector<Topic>& topics, bool committed_only) {
  std::ignore = list_offsets(cluster, topics, {at_start, &Partition::start});
  std::ignore = list_offsets(cluster, topics, {at_end, &Partition::end, committed_only});
}

Status move_starts_to(Cluster& cluster, std::vector<Topic>& topics, std::int64_t time_ms) {
  for (Topic& topic : topics)
    for (Partition& partition : topic.partitions) partition.start = unknown;
  return list_offsets(cluster, topics,
                      {.time_ms = time_ms,
                       .into = &Partition::start,
                       .is_optional = true,
                       .none_is_end = true,
                       .optional_wait = wire::Millis{50}});
}

void add_recent_rates(Cluster& cluster, std::vector<Topic>& topics, std::int64_t now_ms) {
  std::vector<Topic> recent = topics;
  for (Topic& topic : recent)
    for (Partition& partition : topic.partitions) partition.start = partition.end;
  if (!list_offsets(cluster, recent, {now_ms - 60'000, &Partition::start, false, true})) return;
  for (std::size_t i = 0; i < topics.size(); ++i)
    topics[i].events_per_s = static_cast<double>(recent[i].sum(&Partition::events)) / 60;
}

std::int64_t oldest_event_ms(Cluster& cluster, const Topic& topic) {
  std::vector<Topic> times{topic};
  for (Partition& partition : times[0].partitions) partition.start = INT64_MAX;
  if (!list_offsets(cluster, times, {0, &Partition::start, false, true, true})) return -1;
  std::int64_t oldest = INT64_MAX;
  for (const Partition& partition : times[0].partitions) oldest = std::min(oldest, partition.start);
  return oldest == INT64_MAX ? -1 : oldest;
}

// A partition that has events and no answer leaves its topic unknown.
std::map<std::string, std::int64_t> oldest_events_ms(Cluster& cluster, std::vector<Topic> topics) {
  for (Topic& topic : topics)
    for (Partition& partition : topic.partitions) partition.start = partition.events() == 0 ? INT64_MAX : unknown;
  std::ignore = list_offsets(cluster, topics, {0, &Partition::start, false, true, true});
  std::map<std::string, std::int64_t> by_name;
  for (const Topic& topic : topics) {
    std::int64_t oldest = INT64_MAX;
    for (const Partition& partition : topic.partitions) oldest = std::min(oldest, partition.start);
    by_name[topic.name] = oldest == INT64_MAX ? unknown : oldest;
  }
  return by_name;
}

void add_retention(Cluster& cluster, std::vector<Topic>& topics) {
  wire::DescribeConfigsRequest request;
  const std::vector<std::string> keys{"cleanup.policy", "retention.ms"};
  for (const Topic& topic : topics) request.resources.push_back({topic_resource, topic.name, keys});
  const auto response = cluster.ask<wire::DescribeConfigsResponse>(Cluster::any_node, request);
  if (!response) return;
  for (const auto& resource : response->results)
    for (const auto& setting : resource.configs) {
      Topic* topic = find_named(topics, resource.resource_name);
      if (!topic || !setting.value) continue;
      if (setting.name == "cleanup.policy") topic->cleanup = *setting.value;
      if (setting.name == "retention.ms") topic->retention_ms = std::strtoll(setting.value->c_str(), nullptr, 10);
    }
}

std::vector<Node> add_sizes(Cluster& cluster, std::vector<Topic>& topics) {
  std::map<NodeId, Node> by_id;
  for (const auto& [id, address] : cluster.brokers()) {
    const auto response = cluster.ask<wire::DescribeLogDirsResponse>(id, wire::DescribeLogDirsRequest{});
    Node& node = by_id[id] = {id, address_text(address), response || response.error().code != Code::timeout};
    if (!response) continue;
    for (const auto& dir : response->results) take_log_dir(dir, node, topics);
  }
  for (const Topic& topic : topics)
    for (const Partition& partition : topic.partitions) {
      if (partition.leader.value() >= 0) ++by_id[partition.leader].leaders;
      for (const NodeId id : partition.replicas) ++by_id[id].replicas;
      for (const NodeId id : partition.in_sync) ++by_id[id].in_sync;
    }
  std::vector<Node> nodes;
  nodes.reserve(by_id.size());
  for (auto& [id, node] : by_id) nodes.emplace_back(std::move(node)).id = id;
  return nodes;
}

Result<std::vector<TopicSetting>> topic_settings(Cluster& cluster, const std::string& topic) {
  TRY(cluster.topic(topic));
  wire::DescribeConfigsRequest request;
  request.resources.push_back({topic_resource, topic, {}});
  const auto response = TAKE(cluster.ask<wire::DescribeConfigsResponse>(Cluster::any_node, request));
  std::vector<TopicSetting> settings;
  for (const auto& resource : response.results) {
    TRY(check(resource.error_code, "topic " + topic, resource.error_message));
    for (const auto& row : resource.configs)
      settings.push_back({row.name, row.value.value_or(""), row.config_source == set_on_topic});
  }
  std::sort(settings.begin(), settings.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return settings;
}

Status create_topic(Cluster& cluster, const NewTopic& topic) {
  const Status created = ask_to_create(cluster, topic, choice_for(cluster, topic));
  TRY(with_nearest_setting(cluster, created, topic.settings));
  TRY(cluster.refresh());
  return cluster.retrying([&]() -> Status {
    if (offsets_at(cluster, topic.name, at_end)) return Ok{};
    return Error{Code::timeout, fmt::format("topic {} was created, but has no leader yet", topic.name)};
  });
}

Status change_settings(Cluster& cluster, const std::string& topic, const SettingChanges& changes) {
  wire::IncrementalAlterConfigsRequest request;
  request.resources.push_back({topic_resource, topic, {}});
  for (const auto& [name, value] : changes)
    request.resources[0].configs.push_back({name, value ? set_operation : delete_operation, value});
  const Status changed = change_topic(cluster, topic, request, &wire::IncrementalAlterConfigsResponse::topics);
  return with_nearest_setting(cluster, changed, changes);
}

Status add_partitions(Cluster& cluster, const std::string& topic, std::int32_t total) {
  const wire::CreatePartitionsRequest request{{{topic, total, {}}}, cluster.timeout_ms()};
  return change_topic(cluster, topic, request, &wire::CreatePartitionsResponse::results);
}

Status delete_topic(Cluster& cluster, const std::string& topic) {
  const wire::DeleteTopicsRequest request{{{topic, {}}}, {topic}, cluster.timeout_ms()};
  return change_topic(cluster, topic, request, &wire::DeleteTopicsResponse::topics);
}

}  // namespace edgelog::ops
