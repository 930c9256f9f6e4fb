// edgelog topic.
#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/commands/command_topic.h"
#include "cli/commands/commands.h"
#include "cli/commands/deleted.h"
#include "cli/commands/more_partitions.h"
#include "cli/commands/pipeline.h"
#include "cli/import/undo_rights.h"
#include "cli/lake/kept_topics.h"
#include "common/config/quantity.h"
#include "common/io/process.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"
#include "lake/reader/expiry.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::cli {
namespace {

std::string retention_text(const Topic& topic) {
  if (topic.cleanup.empty()) return "-";
  if (topic.cleanup == "compact") return "compacted";
  return topic.retention_ms < 0 ? "unlimited" : duration_text(topic.retention_ms);
}

Cells topic_head() { return {"TOPIC", "PARTITIONS", "EVENTS", "RATE", "SIZE", "RETENTION", "CONSUMERS"}; }

Cells topic_cells(const Topic& topic) {
  const std::int64_t offline = topic.sum(&Partition::offline);
  return {topic.name,
          count_text(std::ssize(topic.partitions)) + (offline > 0 ? fmt::format(" ({} offline)", offline) : ""),
          count_text(topic.sum(&Partition::events)),
          rate_text(topic.events_per_s),
          size_text(topic.sum(&Partition::bytes)) +
              (topic.tier.bytes > 0 ? fmt::format(" ({} in the bucket)", size_text(topic.tier.bytes)) : ""),
          retention_text(topic),
          joined(topic.groups)};
}

void print_tier(const Topic& topic, const std::vector<std::string>& problems) {
  const TierSizes& tier = topic.tier;
  if (tier.bytes < 0) return;
  print_line("");
  print_table({{"ON DISK", "IN BUCKET", "STORED AS", "NOT UPLOADED", "OLDEST NOT UPLOADED"},
               {size_text(topic.sum(&Partition::bytes)), size_text(tier.bytes), size_text(tier.stored_bytes),
                size_text(tier.pending_bytes), tier.pending_bytes > 0 ? duration_text(tier.pending_ms) : "-"}});
  for (const std::string& problem : problems) print_line(printable(problem));
}

Result<std::vector<Topic>> survey_topics(Call& call, const std::string& only,
                                         std::vector<std::string>* bucket_problems = nullptr) {
  auto snapshot =
      TAKE(call.survey({.sizes = !call.has("names"), .groups = !call.has("names"), .time_lag = false}, only));
  if (!call.has("names")) add_recent_rates(call.cluster(), snapshot.topics, snapshot.at_ms);
  for (const Node& node : snapshot.nodes)
    for (const std::string& problem : node.bucket_problem)
      if (bucket_problems != nullptr) bucket_problems->push_back(fmt::format("node {}: {}", node.id.value(), problem));
  return std::move(snapshot.topics);
}

Result<SettingChanges> wanted_settings(const Call& call) {
  SettingChanges changes;
  for (const std::string& word : std::span(call.words).subspan(1)) {
    const std::size_t equals = word.find('=');
    if (equals == std::string::npos) return Error{Code::invalid, fmt::format("expected KEY=VALUE, got \"{}\"", word)};
    if (const std::string key = word.substr(0, equals); key == "retention" || key == "partitions" || key == "replicas")
      return Error{Code::invalid, fmt::format("{0} is no setting of a topic; use the flag --{0}", key)};
    changes[word.substr(0, equals)] = equals + 1 < word.size() ? std::optional(word.substr(equals + 1)) : std::nullopt;
  }
  if (call.has("compact")) changes["cleanup.policy"] = "compact";
  if (!call.has("retention")) return changes;
  const auto age = config::parse_duration(call.text("retention"));
  if ((!age || to_millis(*age) == 0) && call.text("retention") != "unlimited")
    return Error{Code::invalid, fmt::format("--retention: expected an age such as 12h or 90d, or unlimited, got \"{}\"",
                                            call.text("retention"))};
  changes["retention.ms"] = std::to_string(age ? to_millis(*age) : -1);
  return changes;
}

bool may_delete_events(const TopicSetting& now, const std::optional<std::string>& wanted) {
  if (wanted ? *wanted == now.value : !now.overridden) return false;
  if (now.name != "retention.ms" && now.name != "retention.bytes") return now.name == "cleanup.policy";
  const auto before = config::parse_integer(now.value), after = config::parse_integer(wanted.value_or(""));
  return !before || !after || (*after >= 0 && (*before < 0 || *after < *before));
}

std::string setting_text(const std::string& name, const std::optional<std::string>& value) {
  const auto ms = config::parse_integer(value.value_or(""));
  if (!ms || name != "retention.ms") return value.value_or("the default");
  return *ms < 0 ? "unlimited" : duration_text(*ms);
}

// Retention goes by the time of arrival. The events' own timestamps are usually close to that.
std::string expiring_text(Cluster& cluster, const std::string& name, const std::optional<std::string>& retention_ms) {
  constexpr std::int64_t default_ms = 7 * 86'400'000LL;
  std::vector<Topic> topics{*cluster.topic(name)};
  add_offsets(cluster, topics);
  const auto given_ms = config::parse_integer(retention_ms.value_or(""));
  const std::int64_t kept_ms = given_ms ? *given_ms : default_ms;
  const auto kept = offsets_at(cluster, name, std::max<std::int64_t>(0, io::wall_now().value() - kept_ms));
  if (!kept || topics[0].sum(&Partition::offline) > 0) return "an unknown number of its events";
  std::int64_t events = -topics[0].sum(&Partition::start);
  for (const std::int64_t offset : *kept) events += offset;
  return events <= 0 ? "no event yet"
                     : "about " + events_text(events, oldest_event_ms(cluster, topics[0])) + " at once";
}

std::string endangered_text(Cluster& cluster, const std::string& name) {
  std::vector<Topic> topics{*cluster.topic(name)};
  add_offsets(cluster, topics);
  return "some of its " + events_text(topics[0].sum(&Partition::events), oldest_event_ms(cluster, topics[0]));
}

bool is_true(const std::optional<std::string>& value) { return value && text::lower_case(*value) == "true"; }

// Without that other setting, the brokers refuse the change.
bool ends_tiering(const std::vector<TopicSetting>& settings, const SettingChanges& changes) {
  const auto is_set = [&](const std::string& key, bool afterwards) {
    const TopicSetting* const now = find_named(settings, key);
    return afterwards && changes.contains(key) ? is_true(changes.at(key)) : now != nullptr && is_true(now->value);
  };
  return is_set("remote.storage.enable", false) && !is_set("remote.storage.enable", true) &&
         is_set("remote.log.delete.on.disable", true);
}

Consequences consequences_of_changes(Cluster& cluster, const std::string& name,
                                     const std::vector<TopicSetting>& settings, const SettingChanges& changes) {
  Consequences all;
  for (const auto& [key, value] : changes)
    if (const TopicSetting* now = find_named(settings, key); now && may_delete_events(*now, value))
      all.warn(
          fmt::format("Changing {} from {} to {} can delete events: {}. That cannot be undone.", key,
                      setting_text(key, now->value), setting_text(key, value),
                      key == "retention.ms" ? expiring_text(cluster, name, value) : endangered_text(cluster, name)));
  if (ends_tiering(settings, changes)) add_end_of_tiering(all, cluster, name);
  return all;
}

bool changes_what_is_kept(const SettingChanges& changes) {
  return changes.contains("retention.ms") || changes.contains("retention.bytes") || changes.contains("cleanup.policy");
}

// Readers judge by the retention which periods have expired, so they must learn what the present one has deleted.
Status keep_what_has_expired(const Cluster& like, const std::string& name, const SettingChanges& changes) {
  if (!changes_what_is_kept(changes) || like.topic(name)->internal()) return Ok{};
  Cluster cluster(like.options());
  TRY(cluster.refresh());
  const auto until_ms = TAKE(log_expired_until_ms(cluster, name));
  if (until_ms == 0) return Ok{};
  Status kept = importing::grant_undone_rights(cluster);
  if (kept) kept = write_expiry_mark(cluster, name, until_ms);
  if (kept) return Ok{};
  return Error{kept.error().code, "cannot record what the present retention has deleted: " + kept.error().what};
}

std::string next_sentences(const std::string& text) { return text.empty() ? text : ". " + text; }

}  // namespace

std::string expiring_events_text(Cluster& cluster, const std::string& topic, std::int64_t retention_ms) {
  return expiring_text(cluster, topic, std::to_string(retention_ms));
}

Status topic_list(Call& call) {
  if (call.has("deleted")) return topic_list_deleted(call);
  const auto topics = TAKE(survey_topics(call, ""));
  if (call.has("names")) return call.print_list(topics, "name", topic_head(), topic_cells);
  const KeptTopics lakes(call.cluster());
  const auto in_log_ms = oldest_events_ms(call.cluster(), topics);
  Cells head = topic_head();
  head.emplace_back("SINCE");
  const auto cells = [&](const Topic& topic) {
    Cells all = topic_cells(topic);
    all.push_back(lakes.reach_text(topic.name, in_log_ms.at(topic.name)));
    return all;
  };
  return call.print_list<Topic>(topics, "name", std::move(head), cells, [&](Document& out, const Topic& topic) {
    out.put("oldest_ms", lakes.oldest_ms(topic.name, in_log_ms.at(topic.name)).value_or(unknown));
    if (const auto kept = lakes.find(topic.name))
      out.put("lake_retention_ms", kept->retention_ms > 0 ? kept->retention_ms : unknown);
  });
}

Status topic_describe(Call& call) {
  std::vector<std::string> bucket_problems;
  const auto topics = TAKE(survey_topics(call, call.words[0], &bucket_problems));
  const Topic& topic = topics.front();
  const auto settings = TAKE(topic_settings(call.cluster(), topic.name));
  const auto wait = topic.partitions.size() == 1 ? wait_of_commands(call.cluster(), topic.name) : std::nullopt;
  if (call.has("json"))
    return print_json([&](Document& out) {
      describe_fully(out, topic);
      if (wait) out.put("commands_wait_ms", to_millis(*wait));
      out.put_texts("bucket_troubles", bucket_problems);
      out.put_rows("settings", settings);
    });
  print_table({topic_head(), topic_cells(topic)});
  if (wait) print_line("\nIt is for commands, which may wait " + duration_text(to_millis(*wait)) + ".");
  print_tier(topic, bucket_problems);
  std::vector<Cells> partitions{{"PARTITION", "LEADER", "REPLICAS", "IN SYNC", "START", "END", "SIZE"}};
  for (const Partition& p : topic.partitions)
    partitions.push_back({count_text(p.index.value()), count_text(p.leader.value()), nodes_text(p.replicas),
                          nodes_text(p.in_sync), count_text(p.start), count_text(p.end), size_text(p.bytes)});
  print_line("");
  print_table(std::move(partitions));
  std::vector<Cells> table{{"SETTING", "VALUE", "SOURCE"}};
  for (const TopicSetting& row : settings) table.push_back({row.name, row.value, row.overridden ? "topic" : "default"});
  print_line("");
  print_table(std::move(table));
  return Ok{};
}

Status topic_create(Call& call) {
  const std::string& name = call.words[0];
  if (!uplink::valid_topic(name))
    return Error{Code::invalid, fmt::format("expected a name of 1 to 249 letters, digits and . _ -, got \"{}\"", name)};
  std::int64_t partitions = -1, replicas = -1;
  TRY(call.number("partitions", partitions, {1, 100'000}));
  TRY(call.number("replicas", replicas, {1, 100}));
  const auto settings = TAKE(wanted_settings(call));
  const NewTopic wanted{name, static_cast<std::int32_t>(partitions), static_cast<std::int16_t>(replicas), settings};
  if (call.has("commands")) return create_command_topic(call, wanted);
  TRY(call.connect());
  Status created = create_topic(call.cluster(), wanted);
  if (!created && created.error().code == Code::exists && call.has("if-absent"))
    return call.done("Topic " + name + " exists");
  if (!created) return created;
  std::vector<Topic> topics{*call.cluster().topic(name)};
  add_retention(call.cluster(), topics);
  const Topic& topic = topics[0];
  return call.done(
      fmt::format("Created topic {}: {}, {}, retention {}", name, plural(std::ssize(topic.partitions), "partition"),
                  plural(topic.replicas(), "replica"), retention_text(topic)),
      {{"partitions", std::ssize(topic.partitions)}, {"replicas", topic.replicas()}});
}

Status topic_set(Call& call) {
  if (call.has("commands")) return set_commands(call);
  const std::string& name = call.words[0];
  const auto changes = TAKE(wanted_settings(call));
  if (changes.empty() && !call.has("partitions"))
    return Error{Code::invalid, "expected --retention, --partitions or KEY=VALUE"};
  if (name == watch_topic && changes.contains("cleanup.policy") && changes.at("cleanup.policy") != "compact")
    return Error{Code::invalid, name + " must stay compacted, because it records which agent serves which site"};
  TRY(call.connect(name));
  const std::int64_t present = std::ssize(call.cluster().topic(name)->partitions);
  std::int64_t partitions = present;
  TRY(call.number("partitions", partitions, {present, 100'000}));
  if (present == 1) TRY(check_change_spares_commands(call.cluster(), name, partitions, changes));
  const auto settings = TAKE(topic_settings(call.cluster(), name));
  const auto of_keys =
      TAKE(partitions > present ? effect_of_more_partitions(call.cluster(), name, settings) : std::string());

  // Counting may wait for the bucket, and a script that has agreed already does not read the count.
  Consequences consequences = call.has("yes") && !call.has("dry-run")
                                  ? Consequences()
                                  : consequences_of_changes(call.cluster(), name, settings, changes);
  if (partitions > present) consequences.warn(of_keys + " More partitions cannot be undone.");
  const std::string of_lakes = changes_what_is_kept(changes) ? KeptTopics(call.cluster()).on_change(name) : "";
  if (!of_lakes.empty()) consequences.tell(of_lakes);
  const auto agreed = consequences.agreed(call, name);
  if (!agreed || !*agreed) return agreed ? Status(Ok{}) : agreed.error();
  const WallMillis began = io::wall_now();
  std::vector<std::string> told;
  for (const auto& [key, value] : changes) told.push_back(fmt::format("{} is {}", key, setting_text(key, value)));
  TRY(keep_what_has_expired(call.cluster(), name, changes));
  if (!changes.empty()) TRY(change_settings(call.cluster(), name, changes));
  if (partitions > present) TRY(add_partitions(call.cluster(), name, static_cast<std::int32_t>(partitions)));
  if (call.has("partitions")) told.push_back(plural(partitions, "partition"));
  return call.done(fmt::format("Changed topic {}: {}", name, joined(told)) +
                   (ends_tiering(settings, changes) ? set_aside_text(call.cluster(), name, began) : "") +
                   next_sentences(of_keys + (of_keys.empty() || of_lakes.empty() ? "" : " ") + of_lakes));
}

Status topic_delete(Call& call) {
  const std::string& name = call.words[0];
  TRY(call.connect(name));
  if (name == watch_topic) return clear_watch_topic(call);
  Consequences consequences;
  if (!call.has("yes") || call.has("dry-run")) add_deletion(consequences, call.cluster(), name);
  const std::string of_lakes = KeptTopics(call.cluster()).on_deletion(name);
  if (!of_lakes.empty()) consequences.tell(of_lakes);
  const auto agreed = consequences.agreed(call, name);
  if (!agreed || !*agreed) return agreed ? Status(Ok{}) : agreed.error();
  const WallMillis began = io::wall_now();
  const bool was_for_commands = wait_of_commands(call.cluster(), name).has_value();
  TRY(delete_topic(call.cluster(), name));
  if (was_for_commands) TRY(forget_command_topic(call.cluster(), name));
  announce_if_erased(call.cluster(), name, began);
  return call.done("Deleted topic " + name + set_aside_text(call.cluster(), name, began) + next_sentences(of_lakes));
}

}  // namespace edgelog::ops::cli
