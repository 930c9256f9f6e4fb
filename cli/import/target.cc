#include "cli/import/target.h"

#include <fmt/core.h>

#include <map>
#include <set>

#include "cli/lake/queries.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "lake/reader/offers.h"
#include "ops/kafka/declarations.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/groups.h"
#include "ops/model/announcements.h"
#include "ops/model/format.h"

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
  bool joins = false;
  for (const OffsetMetadata& checkpoint : checkpoints) {
    const auto stored = json::Object::parse(checkpoint.text);
    if (stored && stored->text("to") == topic) return unfit_topic(topic, "holds the results of the query " + name);
    joins |= stored && stored->has("tables") && stored->text("windows") != "none";
  }
  if (std::ranges::count(group.topics, topic) == 0) return Ok{};
  target.queries.push_back(name);
  if (joins) target.joining_queries.push_back(name);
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

std::vector<std::string> keeping_sinks_in(std::string_view announcement, const std::string& topic) {
  std::vector<std::string> sinks;
  const json::Object worker = json::Object::parse(announcement).value_or(json::Object());
  const auto is_topic = [&](const std::string& each) { return text::trim(each) == topic; };
  for (const json::Object& connector : worker.objects("connectors"))
    if (connector.is_true("keeps_imports") && std::ranges::any_of(text::split(connector.text("from"), ','), is_topic))
      sinks.push_back(connector.text("name"));
  return sinks;
}

Status read_sinks(Cluster& cluster, const std::string& topic, Target& target) {
  std::map<std::string, std::vector<std::string>> by_worker;
  const Reader::Visit visit = [&](const EventView& record) {
    if (record.key().starts_with("connect/"))
      by_worker[std::string(record.key())] = keeping_sinks_in(record.value(), topic);
    return true;
  };
  Follower follower(cluster, workers_topic);
  TRY(cluster.retrying([&] { return follower.read_on(visit); }));
  std::set<std::string> names;
  for (const auto& [worker, sinks] : by_worker) names.insert(sinks.begin(), sinks.end());
  target.sinks.assign(names.begin(), names.end());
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
  TRY(read_lakes(cluster, topic, target));
  // Only these name a topic before it exists.
  const auto offers = TAKE(read_offers(cluster));
  for (const Offer& offer : offers_of(offers, topic))
    if (std::ranges::count(target.lakes, offer.lake) == 0) target.lakes.push_back(offer.lake);
  if (target.lakes.empty() && target.retention_ms >= 0) TRY(read_sinks(cluster, topic, target));
  return target;
}

Status check_keeps_events(const Target& target, const std::string& topic, std::int64_t age_ms) {
  constexpr std::int64_t year_ms = 365 * 86'400'000LL;
  const bool is_copied = !target.lakes.empty() || !target.sinks.empty();
  if (is_copied || target.retention_ms < 0 || target.retention_ms >= std::min(age_ms, year_ms)) return Ok{};
  return Error{Code::exists,
               fmt::format("nothing would keep these events: the topic {0} deletes them {1} after their import, and no "
                           "lake or sink copies it. Let one do that, or run `edgelog topic set {0} --retention "
                           "unlimited`. To import them for that time only, add --anyway",
                           topic, duration_text(target.retention_ms))};
}

}  // namespace edgelog::ops::importing
