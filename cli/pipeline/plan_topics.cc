// Plans topics.toml: topics, their retention in the log, and their retention in the lake. Nothing deletes a topic.
#include <fmt/format.h>

#include <algorithm>

#include "cli/pipeline/plan.h"
#include "common/config/quantity.h"
#include "common/io/loop.h"
#include "common/rdkafka/topics.h"
#include "lake/reader/catalog_client.h"
#include "lake/reader/offers.h"
#include "lake/tables/merge_plan.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"

namespace edgelog::ops::applying {
namespace {

bool is_shorter(std::int64_t ms, std::int64_t than_ms) { return ms > 0 && (than_ms <= 0 || ms < than_ms); }

Change topic_creation(const Planning& planning, const std::string& name, const TopicEntry& entry) {
  Flags flags{{"partitions", std::to_string(entry.partitions.value_or(default_partitions))}, {"if-absent", "true"}};
  if (planning.installation.cluster.brokers().size() >= 3) flags.emplace("replicas", "3");
  if (entry.retention_ms) flags.emplace("retention", retention_word(*entry.retention_ms));
  return {
      '+',
      fmt::format("topic {}{}", name, entry.retention_ms ? ": retention " + retention_word(*entry.retention_ms) : ""),
      [&hooks = planning.hooks, name, flags] { return hooks.run({"topic", "create", name}, flags); }};
}

Status set_retention(const Hooks& hooks, const std::string& name, std::int64_t ms) {
  return hooks.run({"topic", "set", name}, {{"retention", retention_word(ms)}, {"yes", "true"}});
}

// A query gives its topic the partitions of its input, so apply must not create that topic.
Change retention_of_results(const Planning& planning, const std::string& name, std::int64_t ms) {
  const auto make = [&hooks = planning.hooks, &cluster = planning.installation.cluster, name, ms]() -> Status {
    const auto appears = [&]() -> Status {
      TRY(cluster.refresh());
      if (cluster.topic(name)) return Ok{};
      return Error{Code::timeout,
                   fmt::format("the topic {} has no retention yet, because its query waits for input; add the "
                               "query's topics to topics.toml, or repeat this command later",
                               name)};
    };
    TRY(cluster.retrying(appears));
    return set_retention(hooks, name, ms);
  };
  return {'+', fmt::format("topic {}: retention {}", name, retention_word(ms)), make, Stage::results};
}

// The lake waits for a topic that only it names.
void plan_absent_topic(const Planning& planning, const std::string& name, const TopicEntry& entry, Plan& plan) {
  if (planning.folder.jobs.creates(name)) {
    if (entry.retention_ms) plan.changes.push_back(retention_of_results(planning, name, *entry.retention_ms));
  } else if (entry.retention_ms || entry.partitions || !planning.folder.definition.lake.contains(name)) {
    plan.changes.push_back(topic_creation(planning, name, entry));
  }
}

Result<std::int64_t> stored_retention(Cluster& cluster, const std::string& name) {
  const auto settings = TAKE(topic_settings(cluster, name));
  const TopicSetting* const setting = find_named(settings, "retention.ms");
  if (const auto stored = config::parse_integer(setting == nullptr ? "" : setting->value)) return *stored;
  return Error{Code::io, fmt::format("the brokers do not tell the retention of the topic {}", name)};
}

Status plan_retention(const Planning& planning, const std::string& name, std::int64_t wanted_ms, Plan& plan) {
  const auto stored = TAKE(stored_retention(planning.installation.cluster, name));
  if (std::max<std::int64_t>(stored, 0) == wanted_ms) return Ok{};
  Change& change = plan.changes.emplace_back();
  change.text =
      fmt::format("topic {}: retention {} instead of {}", name, retention_word(wanted_ms), retention_word(stored));
  change.make = [&hooks = planning.hooks, name, wanted_ms] { return set_retention(hooks, name, wanted_ms); };
  if (is_shorter(wanted_ms, stored)) change.loss = "deletes " + planning.hooks.expiring_text(name, wanted_ms);
  return Ok{};
}

void plan_partitions(const Hooks& hooks, const Topic& topic, std::int64_t wanted, Plan& plan) {
  const std::int64_t present = std::ssize(topic.partitions);
  if (wanted < present)
    plan.obstacles.push_back(
        fmt::format("topics.toml: the topic {} has {} partitions, and cannot have fewer", topic.name, present));
  if (wanted <= present) return;
  const Flags flags{{"partitions", std::to_string(wanted)}, {"yes", "true"}};
  plan.changes.push_back(
      {.text = fmt::format("topic {}: {} partitions instead of {}", topic.name, wanted, present),
       .make = [&hooks, name = topic.name, flags] { return hooks.run({"topic", "set", name}, flags); },
       .loss = "moves keys to other partitions, and cannot be undone"});
}

// Kafka's metrics have _ for each dot of a topic's name, so its brokers refuse a topic that differs only in those.
void check_names_differ(const Planning& planning, Plan& plan) {
  const auto metric_name = [](std::string name) {
    std::ranges::replace(name, '.', '_');
    return name;
  };
  std::map<std::string, std::string> taken;
  for (const Topic& topic : planning.installation.cluster.topics()) taken.emplace(metric_name(topic.name), topic.name);
  for (const std::string& name : planning.folder.definition.topics)
    if (const std::string& other = taken.emplace(metric_name(name), name).first->second;
        other != name && !planning.installation.cluster.topic(name))
      plan.obstacles.push_back(fmt::format(
          "the topic {} cannot be created beside {}, since . and _ count as equal; rename it", name, other));
}

// A source gives this setting to a topic that it creates, but its login may change no existing one.
Status plan_compaction_lag(const Planning& planning, const std::string& name, Plan& plan) {
  if (!planning.installation.cluster.topic(name)) return Ok{};
  const auto settings = TAKE(topic_settings(planning.installation.cluster, name));
  const TopicSetting* const policy = find_named(settings, "cleanup.policy");
  const TopicSetting* const lag = find_named(settings, rdkafka::compaction_lag_name);
  if (policy == nullptr || policy->value.find("compact") == std::string::npos || lag == nullptr || lag->overridden)
    return Ok{};
  const std::string setting = fmt::format("{}={}", rdkafka::compaction_lag_name, rdkafka::compaction_lag_ms);
  plan.changes.push_back({.make = [&hooks = planning.hooks, name, setting] {
    return hooks.run({"topic", "set", name, setting}, {{"yes", "true"}});
  }});
  return Ok{};
}

// The line that would state a setting of the memory as it is now. Empty if there is nothing to state.
Result<std::string> line_of_setting(const Planning& planning, const std::string& setting, const std::string& name) {
  const auto topic = planning.installation.cluster.topic(name);
  if (!topic) return std::string();
  if (setting.starts_with(stated_partitions) && !planning.folder.jobs.creates(name))
    return fmt::format("partitions = {}", topic->partitions.size());
  if (!setting.starts_with(stated_retention)) return std::string();
  const auto ms = TAKE(stored_retention(planning.installation.cluster, name));
  return fmt::format("retention = \"{}\"", retention_word(ms));
}

Change left_setting(const std::string& topic, const std::string& line) {
  return {'=', fmt::format("topic {}: {} has left topics.toml, but still applies; state the value that you want", topic,
                           line)};
}

// ", about 1,000 rows at once". A lake describes only the tables that it offers, and only to those who may read them.
std::string expiring_rows_text(const Cluster& cluster, const Offer& offer, const std::string& name, std::int64_t ms) {
  const auto topic = cluster.topic(name);
  if (!topic || !offer.topics.contains(name)) return "";
  const auto table = open_remote_table(cluster, offer.lake, offer.urls, *topic);
  if (!table) return "";
  lake::FileList files;
  for (const lake::DataFile& file : table->files) files.push_back(&file);
  const std::int64_t age_ms = table->metadata.age_ms + io::wall_now().value() - table->metadata.clock.value();
  std::int64_t rows = 0;
  for (const lake::DataFile* file : lake::past_retention(files, {age_ms, ms})) rows += file->rows;
  return rows == 0 ? ", none yet" : fmt::format(", about {} at once", plural(rows, "row"));
}

// Only an administrator may list a lake's files.
Result<bool> has_rows_in_lake(const Cluster& cluster, const Offer& offer, const std::string& topic) {
  const auto store = TAKE(open_remote_lake(cluster, offer.lake, offer.urls));
  const auto page = store->list(lake::topic_prefix(topic) + "/data/", {}, {cluster.options().timeout});
  if (!page) return page.error().error();
  return !page->objects.empty();
}

// A server's own connect.toml may once have listed the topic. A lake that gives no answer may have its rows.
void add_loss_of_former_table(const Cluster& cluster, const Offer& offer, const std::string& topic, std::int64_t ms,
                              Change& change) {
  const auto has_rows = has_rows_in_lake(cluster, offer, topic);
  if (has_rows && !*has_rows) return;
  change.loss =
      fmt::format("deletes the rows that the lake has had for more than {}, {} it has copied this topic before",
                  retention_word(ms), has_rows ? "since" : "if");
  if (!has_rows) change.details.push_back("that cannot be checked: " + has_rows.error().what);
}

// `former` is the retention of an earlier version. A lake keeps those rows even while it does not offer them.
void plan_lake_topic(const Cluster& cluster, const std::vector<Offer>& lakes, const std::string& topic, std::int64_t ms,
                     std::optional<std::int64_t> former, Plan& plan) {
  Change change{.mark = '+',
                .text = fmt::format("lake of {}: retention {}", topic, retention_word(ms)),
                .stage = Stage::definition};
  bool differs = false;
  for (const Offer& lake : lakes) {
    const auto kept = lake.topics.find(topic);
    const bool is_offered = kept != lake.topics.end();
    differs = differs || !is_offered || kept->second.retention_ms != ms;
    if (is_offered) change.mark = '~';
    if (!is_offered && !former && ms > 0) add_loss_of_former_table(cluster, lake, topic, ms, change);
    if (const auto now = is_offered ? kept->second.retention_ms : former; now && is_shorter(ms, *now))
      change.loss = fmt::format("deletes the rows that the lake has had for more than {}{}; it keeps them for {} now",
                                retention_word(ms), expiring_rows_text(cluster, lake, topic, ms), retention_word(*now));
  }
  if (change.mark == '+')
    change.details.emplace_back("whoever may read the topic can then read its events for that long");
  if (differs) plan.changes.push_back(std::move(change));
}

// A server's own connect.toml may list the topic. The lake then goes on copying it, with the folder's last retention.
void list_left_lakes(const std::vector<Offer>& lakes, const pipeline::Definition& before, Plan& plan) {
  for (const auto& [topic, ms] : plan.definition.former_lake) {
    if (before.lake.contains(topic)) continue;  // The plan has its removal.
    if (std::ranges::any_of(lakes, [&](const Offer& lake) { return lake.topics.contains(topic); }))
      plan.changes.push_back(left_setting(topic, fmt::format("lake = \"{}\"", retention_word(ms))));
    else
      plan.notes.push_back(
          fmt::format("The lake no longer copies {}; the retention of its rows is {}.", topic, retention_word(ms)));
  }
}

std::optional<std::int64_t> last_lake_retention(const pipeline::Definition& before, const std::string& topic) {
  for (const pipeline::Retentions* retentions : {&before.lake, &before.former_lake})
    if (const auto found = retentions->find(topic); found != retentions->end()) return found->second;
  return std::nullopt;
}

}  // namespace

Status plan_topics(const Planning& planning, Plan& plan) {
  check_names_differ(planning, plan);
  for (const auto& [name, entry] : planning.folder.topics) {
    const auto topic = planning.installation.cluster.topic(name);
    if (!topic && topic.error().code != Code::not_found) return topic.error();
    if (!topic) {
      plan_absent_topic(planning, name, entry, plan);
      continue;
    }
    if (entry.retention_ms) TRY(plan_retention(planning, name, *entry.retention_ms, plan));
    if (entry.partitions) plan_partitions(planning.hooks, *topic, *entry.partitions, plan);
  }
  for (const pipeline::ConnectorText& connector : planning.folder.jobs.connectors)
    if (connector.kind == "source")
      TRY(plan_compaction_lag(planning, connector.table.text("topic", connector.name), plan));
  return Ok{};
}

void note_former_topics(const Planning& planning, const pipeline::Definition& before, Plan& plan) {
  constexpr std::size_t former_topics_max = 300;  // Their names must fit beside the largest folder.
  std::size_t remembered = 0;
  std::vector<std::string> unused;
  for (const std::string& name : before.topics) {
    if (plan.definition.topics.contains(name) || !planning.installation.cluster.topic(name)) continue;
    if (++remembered <= former_topics_max) plan.definition.topics.insert(name);
    if (!planning.folder.jobs.reads(name)) unused.push_back(name);
  }
  if (!unused.empty())
    plan.notes.push_back(
        fmt::format("Topics that have left the folder, and stay until `edgelog topic delete`: {}.", some_of(unused)));
}

Status plan_left_settings(const Planning& planning, const pipeline::Definition& before, Plan& plan) {
  constexpr std::size_t left_bytes_max = 20'000;  // They must fit beside the largest folder.
  pipeline::Memory& memory = plan.definition.memory;
  std::set<std::string> earlier = before.memory.stated;
  earlier.insert(before.memory.left.begin(), before.memory.left.end());
  std::size_t bytes = 0;
  for (const std::string& setting : earlier) {
    if (memory.stated.contains(setting)) continue;
    const std::string topic = setting.substr(setting.find(' ') + 1);
    const auto line = TAKE(line_of_setting(planning, setting, topic));
    if (line.empty()) continue;
    plan.changes.push_back(left_setting(topic, line));
    memory.left.insert(setting);
    bytes += setting.size();
  }
  if (bytes > left_bytes_max)
    plan.obstacles.push_back(
        fmt::format("{} would stay unstated, which is more than a version can remember; keep some in topics.toml, or "
                    "delete their topics first",
                    plural(std::ssize(memory.left), "setting")));
  return Ok{};
}

Status plan_lake(const Planning& planning, const pipeline::Definition& before, Plan& plan) {
  const pipeline::Retentions& wanted = plan.definition.lake;
  plan.definition.former_lake = before.former_lake;
  for (const auto& [topic, ms] : before.lake) {
    plan.definition.former_lake[topic] = ms;
    if (!wanted.contains(topic))
      plan.changes.push_back(
          {.mark = '-',
           .text = fmt::format("lake of {}; its rows stay, with their retention of {}", topic, retention_word(ms)),
           .stage = Stage::definition,
           .loss = "ends the copying of new events, unless a server's own connect.toml lists the topic"});
  }
  std::erase_if(plan.definition.former_lake, [&](const auto& entry) { return wanted.contains(entry.first); });
  if (wanted.empty() && plan.definition.former_lake.empty()) return Ok{};
  auto lakes = TAKE(read_offers_or_denial(planning.installation.cluster));
  std::erase_if(lakes, [](const Offer& lake) { return lake.is_withdrawn || lake.urls.empty(); });
  list_left_lakes(lakes, before, plan);
  if (lakes.empty() && !wanted.empty()) {
    plan.obstacles.emplace_back(
        "topics.toml has `lake`, but no server has a lake; run `sudo edgelog setup HOST --union-read`");
    plan.may_pass = true;
  }
  for (const auto& [topic, ms] : wanted)
    if (const auto old = before.lake.find(topic); old == before.lake.end() || old->second != ms)
      plan_lake_topic(planning.installation.cluster, lakes, topic, ms, last_lake_retention(before, topic), plan);
  return Ok{};
}

}  // namespace edgelog::ops::applying
