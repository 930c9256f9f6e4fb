#include "cli/commands/group_owner.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "common/text/connect_marks.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/groups.h"

namespace edgelog::ops::cli {
namespace {

constexpr std::string_view connector_group_prefix = "connect-";

// `unmarked_sink` is a webhook's or InfluxDB's, or a database's that has committed nothing since version 0.9.
enum class GroupOwner : std::uint8_t { consumer, unmarked_sink, database_sink, lake, source };

Result<GroupOwner> owner_of_group(Cluster& cluster, const std::string& group) {
  if (!group.starts_with(connector_group_prefix)) return GroupOwner::consumer;
  if (group.ends_with(".lake")) return GroupOwner::lake;
  if (group.ends_with(".source")) return GroupOwner::source;
  const auto stored = TAKE(read_offset_metadata(cluster, group));
  const auto is_marked = [](const OffsetMetadata& each) { return each.text == text::database_sink_metadata; };
  return std::ranges::any_of(stored, is_marked) ? GroupOwner::database_sink : GroupOwner::unmarked_sink;
}

// The names of sinks and topics have no character that needs an escape.
std::string statements_that_seek(std::string_view sink, const std::vector<Position>& wanted) {
  std::map<std::string, std::string> cases;  // by topic
  for (const Position& position : wanted)
    cases[position.topic] += fmt::format(" WHEN {} THEN {}", position.partition.value(), position.committed);
  std::string statements;
  for (const auto& [topic, offsets] : cases)
    statements += fmt::format(
        " UPDATE edgelog_offsets SET last_record = NULL, next = CASE edgelog_offsets.partition{} END "
        "WHERE connector = '{}' AND topic = '{}';",
        offsets, sink, topic);
  return statements;
}

}  // namespace

Status check_seek_is_obeyed(Cluster& cluster, const std::string& group, const std::vector<Position>& wanted) {
  const auto owner = TAKE(owner_of_group(cluster, group));
  const auto refusal = [&](std::string_view reason) {
    return Error{Code::unsupported, fmt::format("group {} belongs to {}", group, reason)};
  };
  switch (owner) {
    case GroupOwner::consumer: break;
    case GroupOwner::unmarked_sink:
      tell(
          "edgelog: this moves a sink to a webhook or InfluxDB; a sink to a database goes by its table edgelog_offsets "
          "instead");
      break;
    case GroupOwner::database_sink:
      return refusal(
          "a sink that resumes from its database, and would ignore this. Stop its workers, delete the rows that are to "
          "come again, and run in that database:" +
          statements_that_seek(std::string_view(group).substr(connector_group_prefix.size()), wanted));
    case GroupOwner::lake:
      return refusal(
          "a lake, which resumes from its tables and would ignore this; to copy the topics again, add a [lake.NAME] "
          "with another name and url");
    case GroupOwner::source:
      return refusal(
          "a source, which compares its whole table with the topic and has no position; to write all rows again, give "
          "it a new `topic`");
  }
  return Ok{};
}

Result<std::string> position_outlives_group(Cluster& cluster, const std::string& group) {
  const auto owner = TAKE(owner_of_group(cluster, group));
  if (owner == GroupOwner::lake) return std::string(" Its lake keeps its position, which is in its tables.");
  if (owner != GroupOwner::database_sink) return std::string();
  return std::string(" Its sink keeps its position, which is in the table edgelog_offsets of its database.");
}

}  // namespace edgelog::ops::cli
