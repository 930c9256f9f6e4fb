#include "cli/import/target.h"

#include <fmt/core.h>

#include "cli/lake/queries.h"
#include "common/text/numbers.h"
#include "lake/reader/offers.h"
#include "ops/kafka/declarations.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/groups.h"

namespace edgelog::ops::importing {
namespace {

Error unfit_topic(const std::string& topic, std::string_view why) {
  return {Code::locked, fmt::format("the topic {} {}; choose another --topic", topic, why)};
}

Status check_settings(Cluster& cluster, const std::string& topic, Target& target) {
  const auto declaration = TAKE(read_declaration(cluster, topic));
  if (declaration) return unfit_topic(topic, "is for commands, so devices would get each row");
  const auto settings = TAKE(topic_settings(cluster, topic));
  const auto setting = [&](std::string_view name) {
    const TopicSetting* const found = find_named(settings, name);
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

// A stopped query counts too, because it reads on where it was.
Status check_query(Cluster& cluster, const Group& group, const std::string& topic, Target& target) {
  const std::string name = group.name.substr(cli::query_group_prefix.size());
  const auto checkpoints = TAKE(read_offset_metadata(cluster, group.name));
  for (const OffsetMetadata& checkpoint : checkpoints) {
    const auto stored = json::Object::parse(checkpoint.text);
    if (stored && stored->text("to") == topic) return unfit_topic(topic, "holds the results of the query " + name);
  }
  if (std::ranges::count(group.topics, topic) > 0) target.queries.push_back(name);
  return Ok{};
}

Status read_lakes(Cluster& cluster, const std::string& topic, Target& target) {
  const Reader::Visit visit = [&](const EventView& record) {
    if (record.key().starts_with(lake::description_prefix)) {
      const std::string name(record.key().substr(lake::description_prefix.size()));
      std::erase(target.lakes, name);
      const auto described = lake::decode_description(record.value());
      if (described && std::ranges::count(described->tables, topic) > 0) target.lakes.push_back(name);
    } else if (const auto request = lake::decode_request(record.key(), record.value(), WallMillis{record.time_ms})) {
      if (request->topic == topic && request->version != lake::undo_version) target.erasures.push_back(*request);
    }
    return true;
  };
  Follower follower(cluster, lake::erasures_topic);
  return cluster.retrying([&] { return follower.read_on(visit); });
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
  TRY(read_lakes(cluster, topic, target));
  // Only these name a topic before it exists.
  const auto offers = TAKE(read_offers(cluster));
  for (const Offer& offer : offers_of(offers, topic))
    if (std::ranges::count(target.lakes, offer.lake) == 0) target.lakes.push_back(offer.lake);
  return target;
}

}  // namespace edgelog::ops::importing
