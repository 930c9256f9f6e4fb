#include "cli/import/target.h"

#include <fmt/core.h>

#include "cli/lake/queries.h"
#include "common/text/numbers.h"
#include "lake/reader/offers.h"
#include "ops/kafka/declarations.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/groups.h"
#include "ops/model/object.h"
#include "ops/model/watched.h"

namespace edgelog::ops::importing {
namespace {

Error unfit_topic(const std::string& topic, std::string_view why) {
  return {Code::locked, fmt::format("the topic {} {}; choose another --topic", topic, why)};
}

Status read_whole_table(Cluster& cluster, const std::string& topic, const Reader::Visit& visit) {
  Follower follower(cluster, topic);
  return cluster.retrying([&] { return follower.read_on(visit); });
}

Status check_settings(Cluster& cluster, const std::string& topic, Target& target) {
  const auto declaration = read_declaration(cluster, topic);
  TRY(declaration);
  if (*declaration) return unfit_topic(topic, "is for commands, so devices would get each row");
  const auto settings = topic_settings(cluster, topic);
  TRY(settings);
  const auto setting = [&](std::string_view name) {
    const TopicSetting* const found = find_named(*settings, name);
    return found ? found->value : std::string();
  };
  if (setting("cleanup.policy").find("compact") != std::string::npos)
    return unfit_topic(
        topic, "is compacted, so the last row of each device would replace its other rows and its latest value");
  if (setting("message.timestamp.type") == "LogAppendTime")
    return unfit_topic(topic, "has message.timestamp.type=LogAppendTime, with which queries cannot tell history");
  target.retention_ms = text::number_in<std::int64_t>(setting("retention.ms"), -1);
  target.retention_bytes = text::number_in<std::int64_t>(setting("retention.bytes"), -1);
  target.message_bytes_max = text::number_in(setting("max.message.bytes"), target.message_bytes_max);
  return Ok{};
}

// A stopped query counts too, because it reads on where it was. Checkpoints have had `timed` since 0.7.
Status check_query(Cluster& cluster, const Group& group, const std::string& topic, Target& target) {
  const std::string name = group.name.substr(cli::query_group_prefix.size());
  const auto checkpoints = read_offset_metadata(cluster, group.name);
  TRY(checkpoints);
  bool skips_history = false;
  for (const OffsetMetadata& checkpoint : *checkpoints) {
    const auto stored = json::Object::parse(checkpoint.text);
    if (stored && stored->text("to") == topic) return unfit_topic(topic, "holds the results of the query " + name);
    skips_history = skips_history || (stored && stored->has("timed"));
  }
  const bool reads_topic = std::ranges::count(group.topics, topic) > 0;
  if (reads_topic) target.queries.push_back(name);
  if (skips_history || !reads_topic) return Ok{};
  return Error{Code::locked,
               fmt::format("the query {} last ran before version 0.7, and would take the history for news; upgrade and "
                           "start edgelog-streams, or if the query is retired, run: edgelog group delete {}",
                           name, group.name)};
}

Status check_watcher(Cluster& cluster) {
  json::Reader reader;
  bool is_old = false;
  const Reader::Visit visit = [&](const EventView& record) {
    if (record.key() == watch_state_key)
      is_old = record.record.value && !Object::parse(reader, record.value()).is_true("imports");
    return true;
  };
  TRY(read_whole_table(cluster, watch_topic, visit));
  if (!is_old) return Ok{};
  return Error{Code::locked,
               "`edgelog watch` last ran before version 0.7, and would read the history; upgrade and start it, "
               "or if it is retired, run: edgelog topic delete edgelog.watch"};
}

// A lake that was removed has no group.
Status check_lakes(Cluster& cluster, const std::string& topic, const std::vector<Group>& groups, Target& target) {
  json::Reader reader;
  std::map<std::string, bool> is_old;
  const Reader::Visit visit = [&](const EventView& record) {
    if (record.key().starts_with(lake::description_prefix)) {
      const std::string name(record.key().substr(lake::description_prefix.size()));
      is_old[name] = record.record.value && !Object::parse(reader, record.value()).is_true("imports");
      std::erase(target.lakes, name);
      const auto described = lake::decode_description(record.value());
      if (described && std::ranges::count(described->tables, topic) > 0) target.lakes.push_back(name);
    } else if (const auto request = lake::decode_request(record.key(), record.value(), WallMillis{record.time_ms})) {
      if (request->topic == topic && request->version != lake::undo_version) target.erasures.push_back(*request);
    }
    return true;
  };
  TRY(read_whole_table(cluster, lake::erasures_topic, visit));
  for (const auto& [name, old] : is_old)
    if (old && !target.erasures.empty() &&
        find_named(groups, fmt::format("{}{}{}", lake::group_prefix, name, lake::group_suffix)))
      return Error{Code::locked,
                   fmt::format("the lake {} last ran before version 0.7, and would take back what was erased from {}; "
                               "upgrade and start edgelog-connect",
                               name, topic)};
  return Ok{};
}

}  // namespace

Result<Target> check_target(Cluster& cluster, const std::string& topic) {
  std::vector<Group> groups;
  TRY(read_all_groups(cluster, groups));
  Target target{static_cast<bool>(cluster.topic(topic))};
  if (target.exists) TRY(check_settings(cluster, topic, target));
  for (Group& group : groups) {
    for (const Position& position : group.positions) group.topics.push_back(position.topic);
    if (group.name.starts_with(cli::query_group_prefix))
      TRY(check_query(cluster, group, topic, target));
    else if (!group.internal() && std::ranges::count(group.topics, topic) > 0)
      target.other_groups.push_back(group.name);
  }
  TRY(check_watcher(cluster));
  TRY(check_lakes(cluster, topic, groups, target));
  // Only these name a topic before it exists.
  const auto offers = read_offers(cluster);
  TRY(offers);
  for (const Offer& offer : offers_of(*offers, topic))
    if (std::ranges::count(target.lakes, offer.lake) == 0) target.lakes.push_back(offer.lake);
  return target;
}

}  // namespace edgelog::ops::importing
