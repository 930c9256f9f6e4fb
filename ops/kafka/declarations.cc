#include "ops/kafka/declarations.h"

#include "common/client/metadata.h"
#include "common/fleet/records.h"
#include "common/sasl/scram.h"
#include "common/uplink/commands.h"
#include "common/wire/metadata.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops {
namespace {

Status ensure_command_log(Cluster& cluster, std::string_view name, const char* timestamps) {
  if (cluster.topic(name)) return Ok{};
  NewTopic topic = durable_topic(std::string(name));
  topic.settings["message.timestamp.type"] = timestamps;
  topic.settings["message.timestamp.after.max.ms"] = std::to_string(INT64_MAX);  // A site's clock may be wrong.
  const Status created = create_topic(cluster, topic);
  return created || created.error().code != Code::exists ? created : cluster.refresh();
}

// What edgelog.sites has for one topic.
struct StoredDeclaration {
  std::optional<fleet::Declaration> declaration;
  std::optional<fleet::Bookmark> bookmark;
  bool has_secret = false;
};

Result<StoredDeclaration> read_stored_declaration(Cluster& cluster, const std::string& topic) {
  const std::string key = fleet::declaration_key(topic), bookmark_key = fleet::bookmark_key(topic);
  StoredDeclaration found;
  const Status read = Follower(cluster, std::string(fleet::sites_topic)).read_on([&](const EventView& record) {
    if (record.key() == key) found.declaration = fleet::decode_declaration(record.value());
    if (record.key() == bookmark_key) found.bookmark = fleet::decode_bookmark(record.value());
    if (record.key() == fleet::command_secret_key)
      found.has_secret = !fleet::decode_command_secret(record.value()).empty();
    return true;
  });
  if (!read) return read.error();
  return found;
}

// The epochs are asked for after the offsets, so that no record before these has a later one.
Result<fleet::LogPlace> log_place_at(Cluster& cluster, std::string_view name, std::int64_t time_ms) {
  const auto offsets = TAKE(offsets_at(cluster, std::string(name), time_ms));
  fleet::LogPlace place;
  for (const std::int64_t offset : offsets) place.partitions.push_back({LeaderEpoch{0}, Offset{offset}});
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace().emplace_back().name = std::string(name);
  const auto attempt = [&]() -> Status {
    const auto response = TAKE(cluster.ask<wire::MetadataResponse>(cluster.leader(name, PartitionIndex{0}), request,
                                                                   client::metadata_version_max));
    for (const auto& topic : response.topics) {
      TRY(check(topic.error_code, name));
      place.topic_id = topic.topic_id;
      for (const auto& partition : topic.partitions)
        if (const auto at = static_cast<std::size_t>(partition.partition_index.value()); at < place.partitions.size())
          place.partitions[at].epoch = partition.leader_epoch;
    }
    return Ok{};
  };
  TRY(cluster.retrying(attempt));
  return place;
}

// What is older than the wait has never been a command, unless the topic has been declared all the time.
Result<fleet::Bookmark> first_bookmark(Cluster& cluster, const std::string& topic,
                                       const fleet::Declaration& declaration, const StoredDeclaration& before) {
  const auto handovers = TAKE(log_place_at(cluster, fleet::handovers_topic, at_end));
  if (before.declaration && before.bookmark && before.bookmark->commands.topic_id == declaration.topic_id)
    return fleet::Bookmark{before.bookmark->commands, handovers, before.bookmark->outcomes};
  const std::int64_t from_ms = declaration.since.value() - to_millis(declaration.wait);
  const auto outcomes = TAKE(log_place_at(cluster, uplink::outcomes_topic, from_ms));
  const auto commands = TAKE(log_place_at(cluster, topic, from_ms));
  return fleet::Bookmark{commands, handovers, outcomes};
}

// Completes a declaration that replaces none that holds, and puts its bookmark.
Status begin_declaration(Cluster& cluster, const std::string& topic, const StoredDeclaration& before,
                         fleet::Declaration& declaration, TableWriter& writer) {
  if (before.declaration) declaration.since = std::max(declaration.since, before.declaration->since + milliseconds(1));
  const auto bookmark = TAKE(first_bookmark(cluster, topic, declaration, before));
  const auto end = TAKE(log_place_at(cluster, topic, at_end));
  declaration.end = end.in(declaration.topic_id, 0);
  declaration.again = before.bookmark && before.bookmark->commands.topic_id == declaration.topic_id;
  writer.put(fleet::bookmark_key(topic), fleet::encode(bookmark));
  return Ok{};
}

}  // namespace

Result<std::optional<fleet::Declaration>> read_declaration(Cluster& cluster, const std::string& topic) {
  const auto stored = TAKE(read_stored_declaration(cluster, topic));
  return stored.declaration;
}

bool holds(const fleet::Declaration& declaration, const Cluster& cluster, const std::string& topic) {
  const auto commands = cluster.topic(topic), handovers = cluster.topic(fleet::handovers_topic);
  return commands && commands->id == declaration.topic_id && handovers && handovers->id == declaration.handovers_id;
}

Result<std::set<std::string>> command_topics(Cluster& cluster) {
  std::set<std::string> topics;
  if (!cluster.topic(fleet::handovers_topic)) return topics;
  Follower follower(cluster, std::string(fleet::sites_topic));
  const Reader::Visit take = [&](const EventView& record) {
    const auto topic = fleet::declared_topic(record.key());
    if (!topic) return true;
    topics.erase(*topic);
    const auto declaration = fleet::decode_declaration(record.value());
    if (declaration && holds(*declaration, cluster, *topic)) topics.insert(*topic);
    return true;
  };
  TRY(cluster.retrying([&] { return follower.read_on(take); }));
  return topics;
}

// The retention covers the longest wait, and three weeks without any gateway.
NewTopic durable_topic(std::string name, std::int16_t replicas) {
  constexpr std::int64_t retention_ms = 30 * 86'400'000LL;
  return {std::move(name), 1, replicas, {{"cleanup.policy", "delete"}, {"retention.ms", std::to_string(retention_ms)}}};
}

Status declare_for_commands(Cluster& cluster, const std::string& topic, Duration wait) {
  TRY(ensure_table(cluster, std::string(fleet::sites_topic)));
  TRY(ensure_command_log(cluster, uplink::outcomes_topic, "CreateTime"));
  TRY(ensure_command_log(cluster, fleet::handovers_topic, "LogAppendTime"));
  const auto before = TAKE(read_stored_declaration(cluster, topic));
  const auto commands = cluster.topic(topic), handovers = cluster.topic(fleet::handovers_topic);
  if (!commands || !handovers) return commands ? handovers.error() : commands.error();
  if (commands->id == Uuid{})
    return Error{Code::unsupported, "commands need topic ids, which Apache Kafka has from version 2.8 on"};
  constexpr std::size_t secret_bytes = 32;
  TableWriter writer(cluster, std::string(fleet::sites_topic));
  fleet::Declaration declaration{commands->id, handovers->id, wait, io::wall_now()};
  if (before.declaration && holds(*before.declaration, cluster, topic))
    declaration = *before.declaration;
  else
    TRY(begin_declaration(cluster, topic, before, declaration, writer));
  declaration.wait = wait;
  if (!before.has_secret)
    writer.put(std::string(fleet::command_secret_key), fleet::encode_command_secret(sasl::random_bytes(secret_bytes)));
  writer.put(fleet::declaration_key(topic), fleet::encode(declaration));
  return writer.flush();
}

// The bookmark stays, and tells the next declaration that there was one before.
Status withdraw_declaration(Cluster& cluster, const std::string& topic) {
  TableWriter writer(cluster, std::string(fleet::sites_topic));
  writer.put(fleet::declaration_key(topic), std::nullopt);
  return writer.flush();
}

}  // namespace edgelog::ops
