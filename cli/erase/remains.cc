#include "cli/erase/remains.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/uplink/commands.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/deleted.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"
#include "ops/model/watched.h"
#include "ops/pipeline/definition.h"

namespace edgelog::ops::erasing {
namespace {

Remainder until_retention(Cluster& cluster, std::string copy, const std::string& name) {
  using enum Remainder::End;
  std::vector<Topic> topics{cluster.topic(name) ? *cluster.topic(name) : Topic{}};
  if (!topics[0].name.empty()) add_retention(cluster, topics);
  const Topic& topic = topics[0];
  if (topic.cleanup.empty())
    return {std::move(copy), by_step, fmt::format("see their retention with `edgelog topic describe {}`", name)};
  if (topic.cleanup.find("delete") == std::string::npos)
    return {std::move(copy), by_step,
            "the topic is compacted, so delete their rows in the source's table, or write tombstones for their keys"};
  if (topic.retention_ms < 0)
    return {std::move(copy), by_step, fmt::format("limit the retention: `edgelog topic set {} --retention 30d`", name)};
  const std::int64_t until_ms = io::wall_now().value() + std::min<std::int64_t>(topic.retention_ms, 1LL << 46);
  return {std::move(copy), by_itself, "until retention deletes their segment, after " + minute_text(until_ms),
          until_ms};
}

bool is_tiered(Cluster& cluster, const std::string& topic) {
  if (!cluster.topic(topic)) return false;
  const auto settings = topic_settings(cluster, topic);
  return settings && std::ranges::any_of(*settings, [](const TopicSetting& setting) {
           return setting.name == "remote.storage.enable" && setting.value == "true";
         });
}

Remainder remainder_in_versions(const std::string& objects) {
  return {fmt::format("Earlier versions of {}, if that bucket keeps versions", objects), Remainder::End::by_step,
          "give it a lifecycle rule that expires them"};
}

void add_deleted_histories(Cluster& cluster, const std::vector<std::string>& topics, Remainders& remainders) {
  const auto deleted = deleted_histories(cluster);
  if (!deleted) return;
  for (const DeletedHistory& history : deleted->rows)
    if (history.is_listed() && history.until_ms > 0 && std::ranges::count(topics, history.topic) > 0)
      remainders.push_back(
          {fmt::format("The deleted history of {} in the bucket, which was not searched", history.topic),
           Remainder::End::by_itself, "until " + minute_text(history.until_ms), history.until_ms});
}

}  // namespace

std::string minute_text(std::int64_t time_ms) { return local_time_text(time_ms).substr(0, 16); }

Remainder remainder_in_log(Cluster& cluster, const std::string& topic, std::int64_t events) {
  return until_retention(
      cluster,
      fmt::format("{} in the log of {}{}, which Kafka clients still get", plural(events, "hidden event"), topic,
                  is_tiered(cluster, topic) ? " and its bucket" : ""),
      topic);
}

Remainder remainder_in_lake_copy(const std::string& url) {
  if (url.find("/.replaced-") != std::string::npos)
    return {"The table that was set aside in " + url, Remainder::End::by_step, "delete that folder"};
  return {"The lake's copy in " + url, Remainder::End::by_step, "let its backup or `edgelog lake copy` run again"};
}

Remainders remainders_in_buckets(Cluster& cluster, const cli::Lakes& lakes, const std::vector<std::string>& topics) {
  Remainders remainders;
  add_deleted_histories(cluster, topics, remainders);
  for (const std::string& topic : topics) {
    if (is_tiered(cluster, topic)) remainders.push_back(remainder_in_versions("the log's objects"));
    for (const auto& [name, description] : lakes.topic().lakes())
      if (description.url.starts_with("s3://") && std::ranges::count(description.tables, topic) > 0)
        remainders.push_back(remainder_in_versions("the files in " + description.url));
  }
  return remainders;
}

Remainders remainders_of_live_events(Cluster& cluster) {
  using enum Remainder::End;
  Remainders remainders;
  if (const std::string outcomes(uplink::outcomes_topic); cluster.topic(outcomes))
    remainders.push_back(
        until_retention(cluster, "Any command to a device that had the value, in " + outcomes, outcomes));
  if (cluster.topic(alerts_topic)) {
    remainders.push_back(
        {"Past alarms, with their device but without their event", by_itself, "90 days after their end"});
    remainders.push_back({"Notifications that were sent", by_step, "delete them in your mail, chat and webhooks"});
  }
  remainders.push_back({"The sites' copies of delivered events", by_itself,
                        "after `keep_delivered`, by default three days of being online; agent.db may hold older "
                        "bytes until new events overwrite them"});
  return remainders;
}

Remainders remainders_in_files(Cluster& cluster, const cli::Lakes& lakes, bool names_devices) {
  Remainders remainders;
  if (names_devices && cluster.topic(pipeline::topic))
    remainders.push_back({"Any name or room of these devices in devices.csv of your pipeline's folder",
                          Remainder::End::by_step,
                          "remove their rows, also from its history, or the next `edgelog apply` brings them back"});
  std::vector<std::string> joining;
  for (const cli::QueryLink& query : lakes.queries())
    if (!query.carried.empty()) joining.push_back(query.name);
  if (!joining.empty())
    remainders.push_back({"Any row in a CSV or SQLite file that is a lookup table of " + joined(joining),
                          Remainder::End::by_step, "remove it from that file"});
  return remainders;
}

}  // namespace edgelog::ops::erasing
