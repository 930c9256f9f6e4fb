#include "ops/kafka/groups.h"

#include <fmt/core.h>

#include "common/wire/consumer_group_describe.h"
#include "common/wire/delete_groups.h"
#include "common/wire/describe_groups.h"
#include "common/wire/find_coordinator.h"
#include "common/wire/list_groups.h"
#include "common/wire/offset_commit.h"
#include "common/wire/offset_fetch.h"
#include "ops/kafka/former_inputs.h"
#include "ops/model/jobs.h"

namespace edgelog::ops {
namespace {

constexpr wire::Version last_with_one_group = 7;
constexpr Duration groups_load_wait_max = seconds(5);

using Positions = std::map<std::pair<std::string, PartitionIndex>, Position>;

// The beginning of Kafka's ConsumerProtocolAssignment, which is the same in all its versions.
struct ConsumerAssignment {
  struct Topic {
    std::string name;
    std::vector<PartitionIndex> partitions;
    static void describe(auto& v, auto& m) {
      v.field(m.name);
      v.field(m.partitions);
    }
  };
  std::int16_t version = 0;
  std::vector<Topic> topics;
};

void take_assignment(Bytes bytes, Member& member, Positions& positions) {
  ConsumerAssignment assignment;
  wire::Decoder decoder(bytes, 0, false);
  decoder.field(assignment.version);
  decoder.field(assignment.topics);
  if (!decoder.ok()) return;
  for (const auto& topic : assignment.topics)
    for (const PartitionIndex partition : topic.partitions) {
      positions[{topic.name, partition}].member = member.id;
      ++member.partitions;
    }
}

std::string state_of(std::string_view kafka_state) {
  if (kafka_state == "Stable") return "stable";
  if (kafka_state == "Empty") return "empty";
  return kafka_state.empty() || kafka_state == "Dead" ? "unknown" : "rebalancing";
}

std::string address_of(const std::string& client_host) {
  return client_host.substr(client_host.starts_with('/') ? 1 : 0);
}

void take_consumer(const wire::ConsumerGroupDescribeResponse::Member& told, Group& group, Positions& positions) {
  Member& member = group.members.emplace_back();
  member = {told.member_id, told.client_id, address_of(told.client_host)};
  member.classic = told.member_type == 0;
  for (const auto& topic : told.target_assignment.topic_partitions)
    for (const PartitionIndex partition : topic.partitions)
      positions[{topic.topic_name, partition}].next_member = member.id;
  for (const auto& topic : told.assignment.topic_partitions)
    for (const PartitionIndex partition : topic.partitions) {
      Position& position = positions[{topic.topic_name, partition}];
      position.member = member.id;
      if (position.next_member == member.id) position.next_member.clear();
      ++member.partitions;
    }
}

// A group of the consumer protocol (KIP-848), if there is one of that name.
Status read_consumers(Cluster& cluster, NodeId coordinator, Group& group, Positions& positions) {
  const auto response =
      cluster.ask<wire::ConsumerGroupDescribeResponse>(coordinator, wire::ConsumerGroupDescribeRequest{{group.name}});
  if (!response) return response.error().code == Code::unsupported ? Status(Ok{}) : response.error();
  for (const auto& told : response->groups) {
    // Without the right to describe all its topics, its members stay hidden and its other offsets are still shown.
    if (told.error_code == wire::ErrorCode::group_id_not_found ||
        told.error_code == wire::ErrorCode::topic_authorization_failed ||
        told.error_code == wire::ErrorCode::unsupported_version)
      continue;
    TRY(check(told.error_code, "group " + group.name, told.error_message));
    group.state = state_of(told.group_state);
    group.type = "consumer";
    group.assignor = told.assignor_name;
    for (const auto& member : told.members) take_consumer(member, group, positions);
  }
  return Ok{};
}

Status read_members(Cluster& cluster, NodeId coordinator, Group& group, Positions& positions) {
  const auto response =
      TAKE(cluster.ask<wire::DescribeGroupsResponse>(coordinator, wire::DescribeGroupsRequest{{group.name}}));
  for (const auto& told : response.groups) {
    TRY(check(told.error_code, "group " + group.name));
    // This request calls every group dead that is not a classic one.
    if (told.group_state == "Dead") return read_consumers(cluster, coordinator, group, positions);
    group.state = state_of(told.group_state);
    group.assignor = told.protocol_data;
    for (const auto& member : told.members) {
      group.members.push_back({member.member_id, member.client_id, address_of(member.client_host)});
      if (told.protocol_type == "consumer") take_assignment(member.member_assignment, group.members.back(), positions);
    }
  }
  return Ok{};
}

Status describe_group(Cluster& cluster, NodeId coordinator, Group& group) {
  Positions positions;
  TRY(read_members(cluster, coordinator, group, positions));
  const auto response = TAKE(
      cluster.ask<wire::OffsetFetchResponse>(coordinator, wire::OffsetFetchRequest{group.name}, last_with_one_group));
  TRY(check(response.error_code, "group " + group.name));
  for (const auto& topic : response.topics)
    for (const auto& partition : topic.partitions)
      positions[{topic.name, partition.partition_index}].committed = partition.committed_offset.value();
  const std::set<std::string> former_inputs = former_inputs_in(group.name, response);
  for (auto& [place, position] : positions) {
    if (former_inputs.contains(place.first)) continue;
    std::tie(position.topic, position.partition) = place;
    if (group.topics.empty() || group.topics.back() != position.topic) group.topics.push_back(position.topic);
    group.positions.push_back(std::move(position));
  }
  return Ok{};
}

Status at_coordinator(Cluster& cluster, const std::string& group, const std::function<Status(NodeId)>& attempt) {
  constexpr wire::Version last_with_one_key = 3;
  return cluster.retrying([&]() -> Status {
    const auto found = TAKE(cluster.ask<wire::FindCoordinatorResponse>(
        Cluster::any_node, wire::FindCoordinatorRequest{group}, last_with_one_key));
    TRY(check(found.error_code, "group " + group));
    return attempt(found.node_id);
  });
}

Status check_change(wire::ErrorCode code, const std::string& group) {
  const bool active = code == wire::ErrorCode::unknown_member_id || code == wire::ErrorCode::non_empty_group;
  return check(code, "group " + group, active ? "stop its consumers first" : "");
}

// A query of edgelog-streams keeps its offsets in one group and its members in another. Empty for other groups.
std::string members_group_of(const std::string& group) {
  constexpr std::string_view query_prefix = "edgelog-streams.";
  return group.starts_with(query_prefix) ? "edgelog-streams-members." + group.substr(query_prefix.size()) : "";
}

void adopt_members(Group& group, const Group& from) {
  group.state = from.state;
  group.members = from.members;
}

void count_lag(Position& position, const Partition& partition) {
  position.end = partition.end;
  if (position.committed < 0 || partition.events() < 0) return;
  position.expired = std::max<std::int64_t>(0, partition.start - position.committed);
  position.lag = std::max<std::int64_t>(0, partition.end - position.committed - position.expired);
}

// The brokers tell nothing of a partition that has neither a member nor a commit, but the lag must admit to it.
void add_consumer(Group& group, Topic& topic) {
  topic.groups.push_back(group.name);
  const auto place_of = [](const Position& one) { return std::tie(one.topic, one.partition); };
  for (const Partition& partition : topic.partitions) {
    const auto place = std::tie(topic.name, partition.index);
    const auto at = std::ranges::lower_bound(group.positions, place, {}, place_of);
    if (partition.events() > 0 && (at == group.positions.end() || place_of(*at) != place))
      group.positions.insert(at, Position{topic.name, partition.index});
  }
}

// A broker that has just taken groups over needs a moment to load them. An error code that remains is the caller's.
Result<wire::ListGroupsResponse> list_groups_at(Cluster& cluster, NodeId node, Instant deadline) {
  while (true) {
    auto listed = cluster.ask<wire::ListGroupsResponse>(node, wire::ListGroupsRequest{});
    const bool is_changing = listed && (listed->error_code == wire::ErrorCode::coordinator_load_in_progress ||
                                        listed->error_code == wire::ErrorCode::not_coordinator);
    if (!is_changing || io::boottime_now() >= deadline) return listed;
    cluster.pause(milliseconds(100));
  }
}

// A broker may list a group before it serves the group's offsets.
Status describe_loaded_group(Cluster& cluster, NodeId node, Group& group, Instant deadline) {
  while (true) {
    Status described = describe_group(cluster, node, group);
    if (described || described.error().code != Code::timeout || io::boottime_now() >= deadline) return described;
    group.members.clear();
    cluster.pause(milliseconds(100));
  }
}

// Apache Kafka lists groups of newer kinds, but describes them only through requests of their own.
Status refuse_other_kind(Cluster& cluster, const std::string& name) {
  for (const auto& [node, address] : cluster.brokers()) {
    const auto listed = cluster.ask<wire::ListGroupsResponse>(node, wire::ListGroupsRequest{});
    if (!listed) continue;
    for (const auto& row : listed->groups)
      if (row.group_id == name && (row.group_type == "share" || row.group_type == "streams"))
        return Error{Code::unsupported, fmt::format("\"{0}\" is a {1} group, and this command only handles consumer "
                                                    "groups; use Apache Kafka's kafka-{1}-groups.sh",
                                                    name, row.group_type)};
  }
  return Ok{};
}

// The leader of each partition that stores groups. There is none before the first group.
std::vector<NodeId> coordinators_of(const Cluster& cluster) {
  std::vector<NodeId> leaders;
  if (const Topic* const topic = find_named(cluster.topics(), "__consumer_offsets"))
    for (const Partition& partition : topic->partitions) leaders.push_back(partition.leader);
  return leaders;
}

}  // namespace

Status read_groups(Cluster& cluster, std::vector<Group>& groups) {
  const Instant deadline = io::boottime_now() + std::min(cluster.options().timeout, groups_load_wait_max);
  Status status = Ok{};
  std::map<std::string, Group> by_name;
  for (const auto& [node, address] : cluster.brokers()) {
    const auto listed = list_groups_at(cluster, node, deadline);
    if (const Status told = listed ? check(listed->error_code, "list groups") : listed.error(); !told) status = told;
    if (!listed) continue;
    for (const auto& row : listed->groups) {
      Group& group = by_name[row.group_id] = {row.group_id, state_of(row.group_state)};
      if (!row.group_type.empty()) group.type = row.group_type;
      group.of_gateways = row.protocol_type == "edgelog-gateway";
      if (row.group_type == "share") continue;  // has no offsets
      if (const Status described = describe_loaded_group(cluster, node, group, deadline); !described)
        status = described;
    }
  }
  for (auto& [name, group] : by_name) groups.push_back(std::move(group));
  for (Group& group : groups)
    if (const Group* from = find_named(groups, members_group_of(group.name)); from && from->internal())
      adopt_members(group, *from);
  return status;
}

// As in Apache Kafka, each broker lists only the groups that it coordinates, and reports no error for the others.
Status read_all_groups(Cluster& cluster, std::vector<Group>& groups) {
  return cluster.retrying([&]() -> Status {
    const std::vector<NodeId> before = coordinators_of(cluster);
    groups.clear();
    TRY(read_groups(cluster, groups));
    TRY(cluster.refresh());
    const std::vector<NodeId> after = coordinators_of(cluster);
    if (std::ranges::any_of(after, [&](NodeId node) { return !cluster.brokers().contains(node); }))
      return Error{Code::timeout,
                   "a partition of __consumer_offsets, which stores groups, has no leader; start its brokers, or "
                   "restore it if their logs say that it is damaged"};
    if (after != before) return Error{Code::timeout, "groups moved to another broker while they were listed"};
    return Ok{};
  });
}

Result<Group> read_group(Cluster& cluster, const std::string& name) {
  Group group;
  TRY(at_coordinator(cluster, name,
                     [&](NodeId node) { return describe_group(cluster, node, group = {name, "unknown"}); }));
  if (!members_group_of(name).empty()) {
    const auto from = read_group(cluster, members_group_of(name));
    if (!from && from.error().code != Code::not_found) return from.error();
    if (from) adopt_members(group, *from);
  }
  if (group.state != "unknown" || !group.positions.empty()) return group;
  TRY(refuse_other_kind(cluster, name));
  return Error{Code::not_found, fmt::format("there is no group \"{}\"; `edgelog group list` shows all", name)};
}

Result<std::vector<OffsetMetadata>> read_offset_metadata(Cluster& cluster, const std::string& group) {
  std::vector<OffsetMetadata> texts;
  const Status answered = at_coordinator(cluster, group, [&](NodeId node) -> Status {
    const auto response =
        TAKE(cluster.ask<wire::OffsetFetchResponse>(node, wire::OffsetFetchRequest{group}, last_with_one_group));
    TRY(check(response.error_code, "group " + group));
    for (const auto& topic : response.topics)
      for (const auto& partition : topic.partitions) texts.push_back({topic.name, partition.metadata.value_or("")});
    return Ok{};
  });
  TRY(answered);
  return texts;
}

Status commit_positions(Cluster& cluster, const std::string& group, const std::vector<Position>& positions) {
  wire::OffsetCommitRequest request{group};
  for (const Position& position : positions) {
    if (request.topics.empty() || request.topics.back().name != position.topic)
      request.topics.push_back({position.topic});
    request.topics.back().partitions.push_back({position.partition, Offset{position.committed}});
  }
  return at_coordinator(cluster, group, [&](NodeId node) -> Status {
    const auto response = TAKE(cluster.ask<wire::OffsetCommitResponse>(node, request));
    for (const auto& topic : response.topics)
      for (const auto& partition : topic.partitions) TRY(check_change(partition.error_code, group));
    return Ok{};
  });
}

Status delete_group(Cluster& cluster, const std::string& group) {
  return at_coordinator(cluster, group, [&](NodeId node) -> Status {
    const auto response = TAKE(cluster.ask<wire::DeleteGroupsResponse>(node, wire::DeleteGroupsRequest{{group}}));
    for (const auto& result : response.results) TRY(check_change(result.error_code, group));
    return Ok{};
  });
}

Status LagMeter::measure(std::vector<Group>& groups, std::vector<Topic>& topics, std::int64_t now_ms,
                         Instant deadline) {
  for (Reader* reader : {&reader_, &uncommitted_}) reader->wait_for_bucket_until(deadline);
  outcome_ = Ok{};
  std::multimap<std::int64_t, Position*, std::greater<>> by_lag;
  for (Group& group : groups) {
    const bool is_consumer = !group.internal() && !is_source_group(group.name);
    for (const std::string& name : group.topics)
      if (Topic* topic = find_named(topics, name); topic && is_consumer) add_consumer(group, *topic);
    for (Position& position : group.positions) {
      if (const auto* partition = find_partition(topics, position.topic, position.partition))
        count_lag(position, *partition);
      if (position.lag >= 0) by_lag.emplace(position.lag, &position);
    }
  }
  known_earlier_ = std::exchange(known_, {});
  fetches_left_ = 1000;
  counts_left_ = 100;
  for (const auto& [lag, position] : by_lag)
    find_next_event(*position, find_named(topics, position->topic)->id, now_ms);
  const auto is_untimed = [](const Position& position) { return position.lag > 0 && position.lag_ms < 0; };
  for (Group& group : groups) {
    for (const Position& position : group.positions) {
      add_known(group.lag, position.lag);
      group.lag_ms = std::max(group.lag_ms, position.lag_ms);
      group.expired += position.expired;
    }
    // What only the bucket has is older than the events of the other partitions.
    if (!outcome_ && std::ranges::any_of(group.positions, is_untimed)) group.lag_ms = unknown;
  }
  return outcome_;
}

LagMeter::Next& LagMeter::remembered(const Position& position, const Uuid& topic_id, std::int64_t from) {
  const std::tuple place{position.topic, topic_id, position.partition, from};
  known_.insert(known_earlier_.extract(place));
  return known_.try_emplace(place, Next{from, {}}).first->second;
}

// Moves `range.from` to the first event, or as far as it can read.
std::optional<LagMeter::First> LagMeter::first_event(Reader& reader, const std::string& topic, Range& range) {
  std::optional<First> first;
  const Reader::Visit stop = [&](const EventView& event) {
    first = {event.time_ms, event.producer, event.from_agent, !event.header("edgelog.query").empty()};
    return false;
  };
  while (!first && range.size() > 0 && fetches_left_-- > 0) {
    const Status read = reader.read_some(topic, range, stop, 4096);
    if (reader.bucket_end()) outcome_ = read;
    if (!read) break;
  }
  if (first) --range.from;
  return first;
}

// A query's result has the time of its window, so that of a day is up to a day old when it is written. It has waited
// only since its transaction ended.
std::int64_t LagMeter::readable_since(const First& first, const std::string& topic, Range range) {
  constexpr std::int64_t first_fetch_bytes = 16 << 10, fetch_bytes_max = 4 << 20;
  if (!first.is_result || first.producer.value() < 0) return first.time_ms;
  range.to += fetch_bytes_max;  // The marker may have come after the partition's end was read.
  for (std::int64_t bytes = first_fetch_bytes; bytes <= fetch_bytes_max && range.size() > 0; bytes *= 4) {
    if (fetches_left_ <= 0) break;
    fetches_left_ -= static_cast<int>(1 + bytes / (256 << 10));
    if (const auto ended_ms = uncommitted_.marker_time(topic, range, first.producer, bytes)) return *ended_ms;
  }
  return first.time_ms;
}

// An open transaction holds the group up. Its event is not remembered, because it may still be aborted.
std::int64_t LagMeter::held_since(const std::string& topic, Range range, Next& next, std::int64_t now_ms) {
  const auto first = first_event(uncommitted_, topic, range);
  if (!first) return unknown;
  if (!first->is_result) return first->time_ms;
  next.held_since_ms = next.held_since_ms.value_or(now_ms);
  return *next.held_since_ms;
}

// Behind an agent's event, the offsets that hold no event are fences. Only a small lag is read for them, since they
// make no difference to a large one.
std::int64_t LagMeter::count_fences(const Position& position, Next& next) {
  constexpr std::int64_t counted_lag_max = 1000, fetch_bytes = 32 << 10;
  Range rest{position.partition, std::max(next.counted_to, next.offset + 1), position.end};
  while (position.lag <= counted_lag_max && rest.size() > 0 && counts_left_-- > 0) {
    const std::int64_t from = rest.from;
    std::int64_t events = 0;
    const Reader::Visit count = [&](const EventView&) { return ++events > 0; };
    if (!uncommitted_.read_some(position.topic, rest, count, fetch_bytes)) break;
    next.fences += rest.from - from - events;
    next.counted_to = rest.from;
  }
  return std::min(next.fences, position.lag - 1);
}

// Many consumers never commit past a final marker or aborted record. Those are no lag, and no loss when they expire.
void LagMeter::find_next_event(Position& position, const Uuid& topic_id, std::int64_t now_ms) {
  position.lag_ms = 0;
  if (position.committed >= position.end) return;
  const std::int64_t kept_from = position.committed + position.expired;
  position.expired = std::max<std::int64_t>(0, kept_from - remembered(position, topic_id, position.committed).offset);
  Next& next = remembered(position, topic_id, position.expired > 0 ? kept_from : position.committed);
  Range unread{position.partition, next.offset, position.end};
  if (const auto first = next.time_ms ? std::nullopt : first_event(reader_, position.topic, unread)) {
    next.time_ms = readable_since(*first, position.topic, unread);
    next.from_agent = first->from_agent;
  }
  if (std::exchange(next.offset, unread.from) != unread.from) next.held_since_ms.reset();
  position.lag = unread.size();
  if (position.lag == 0) return;
  if (next.from_agent) position.lag -= count_fences(position, next);
  const std::int64_t time_ms = next.time_ms ? *next.time_ms : held_since(position.topic, unread, next, now_ms);
  position.lag_ms = time_ms < 0 ? unknown : std::max<std::int64_t>(0, now_ms - time_ms);
}

}  // namespace edgelog::ops
