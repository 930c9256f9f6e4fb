#include "erase/run/remains.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/uplink/commands.h"
#include "erase/request/followed_field.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/deleted.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"
#include "ops/model/losses.h"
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

// What sites, alarms and commands keep of events that were not imported.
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

// The user's own files, from which `edgelog apply` or a query would bring a name back.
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

class OtherCopies final : public Store {
 public:
  explicit OtherCopies(const Act& act) : act_(act) {}

  void add_remains(Outcome& outcome) override {
    outcome.remainders.append_range(remainders_in_buckets(act_.cluster, act_.lakes, act_.topics));
    if (!act_.is_erasure()) return;
    const std::vector<lake::Condition>& conditions = act_.requests.front().conditions;
    const auto names_site = [](const lake::Condition& one) { return text::lower_case(one.field) == "site"; };
    if (std::ranges::any_of(conditions, names_site))
      outcome.add_step("The site's name, labels and losses",
                       "`edgelog agent forget` closes the site; its name and the record of its losses stay");
    outcome.remainders.append_range(
        remainders_in_files(act_.cluster, act_.lakes, std::ranges::all_of(conditions, lake::is_met_in_key)));
    outcome.remainders.append_range(remainders_of_live_events(act_.cluster));
  }

 private:
  const Act& act_;
};

}  // namespace

std::string minute_text(std::int64_t time_ms) { return local_time_text(time_ms).substr(0, 16); }

Remainder remainder_in_log(Cluster& cluster, const std::string& topic, std::int64_t events) {
  return until_retention(
      cluster,
      fmt::format("{} in the log of {}{}, which Kafka clients still get", plural(events, "hidden event"), topic,
                  is_tiered(cluster, topic) ? " and its bucket" : ""),
      topic);
}

std::string step_for_results(const std::string& topic) {
  return fmt::format("if a column names this person, repeat the command for {} with that column in --where", topic);
}

std::string step_for_loose_matches(const Act& act, const std::string& topic) {
  if (act.carrying.contains(topic)) return step_for_results(topic) + ", or with --anywhere";
  return fmt::format("if they are this person's, repeat the command for {} with --anywhere", topic);
}

std::vector<std::string> unnamed_letter_topics(const Act& act) {
  std::vector<std::string> names;
  for (const Topic& topic : act.cluster.topics())
    if (is_dead_letter_topic(topic.name) && !std::ranges::contains(act.topics, topic.name)) names.push_back(topic.name);
  return names;
}

std::unique_ptr<Store> store_of_other_copies(const Act& act) { return std::make_unique<OtherCopies>(act); }

}  // namespace edgelog::ops::erasing
