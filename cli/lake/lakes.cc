#include "cli/lake/lakes.h"

#include <fmt/format.h>

#include <algorithm>

#include "ops/adapters/terminal.h"
#include "ops/kafka/groups.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

// Each lake has a consumer group. The name is empty for any other group.
std::string lake_of(const Group& group) {
  std::string_view name = group.name;
  if (!name.starts_with(lake::group_prefix) || !name.ends_with(lake::group_suffix)) return "";
  name.remove_prefix(lake::group_prefix.size());
  name.remove_suffix(lake::group_suffix.size());
  return std::string(name);
}

bool reads_topic(const Group& group, const std::string& topic) {
  return std::ranges::find(group.positions, topic, &Position::topic) != group.positions.end();
}

std::string reader_sentence(const std::string& group, const std::string& topics) {
  if (group.starts_with(lake::group_prefix))
    return fmt::format("The sink {} has copied {} to its database or service; erase the person there too.",
                       group.substr(lake::group_prefix.size()), topics);
  if (group.starts_with(query_group_prefix))
    return fmt::format("The query {} has read {}, so its results and their tables may name the person.",
                       group.substr(query_group_prefix.size()), topics);
  return fmt::format("The consumer group {} has read {}, and may keep a copy.", group, topics);
}

}  // namespace

Status Lakes::find(Duration timeout) {
  if (const Status read = read_all_groups(cluster_, groups_); !read) groups_problem_ = read.error().what;
  auto queries = read_query_links(cluster_, groups_);
  if (queries)
    queries_ = std::move(*queries);
  else
    groups_problem_ = queries.error().what;
  TRY(topic_.create());
  const Instant until = io::boottime_now() + std::min(timeout, seconds(20));
  for (;; cluster_.pause(milliseconds(100))) {
    TRY(topic_.catch_up());
    const auto is_silent = [&](const Group& group) {
      return !lake_of(group).empty() && !group.members.empty() && !topic_.lakes().contains(lake_of(group));
    };
    // A lake without topics has no members, so an empty topic gets a moment too.
    const bool may_follow = topic_.lakes().empty() && io::boottime_now() + seconds(17) < until;
    if ((std::ranges::none_of(groups_, is_silent) && !may_follow) || io::boottime_now() > until) return Ok{};
    show_progress("Waiting for the lakes to name their tables");
  }
}

Status Lakes::check_complete() const {
  if (groups_problem_.empty()) return Ok{};
  return Error{Code::io,
               printable(fmt::format("a lake, query or consumer may have been overlooked, since not all groups "
                                     "could be read: {}. Run this command again when they can",
                                     groups_problem_))};
}

std::vector<std::string> Lakes::with_table(const std::string& table) const {
  std::vector<std::string> names;
  for (const auto& [name, description] : topic_.lakes())
    if (std::ranges::find(description.tables, table) != description.tables.end()) names.push_back(name);
  for (const Group& group : groups_)
    if (const std::string name = lake_of(group);
        !name.empty() && !topic_.lakes().contains(name) && reads_topic(group, table))
      names.push_back(name);
  return names;
}

std::set<std::string> Lakes::tables() const {
  std::set<std::string> all;
  for (const auto& [name, description] : topic_.lakes())
    all.insert(description.tables.begin(), description.tables.end());
  return all;
}

std::string Lakes::obstacle_of(const Awaited& awaited) const {
  const auto described = topic_.lakes().find(awaited.lake);
  if (described == topic_.lakes().end())
    return "its worker is stopped, cannot reach its store, has a login without the role lake, or has an earlier "
           "release, which ignores this request";
  const auto problem = described->second.problems.find(awaited.table);
  return problem == described->second.problems.end() ? "" : problem->second;
}

Status Lakes::await(const std::vector<Awaited>& awaited, Duration timeout) {
  const Instant until = io::boottime_now() + timeout;
  for (Instant unhindered = io::boottime_now();; cluster_.pause(milliseconds(250))) {
    const Status read = topic_.catch_up();
    const auto silent =
        std::ranges::find_if(awaited, [&](const Awaited& each) { return !topic_.reply(each.id, each.lake); });
    if (silent == awaited.end()) return Ok{};
    const std::string obstacle = obstacle_of(*silent);
    if (obstacle.empty()) unhindered = io::boottime_now();
    show_progress(
        printable(fmt::format("Waiting for the lake {} to rewrite the files of {}", silent->lake, silent->table)));
    if (io::boottime_now() < std::min(until, unhindered + seconds(60))) continue;
    std::string cause = read ? obstacle : read.error().what;
    if (cause.empty()) cause = "see the status page of edgelog-connect; a worker before 0.10 ignores this request";
    return Error{Code::timeout,
                 printable(fmt::format(
                     "the lake {} has not finished, so the rows of {} may still be there: {}. The request is stored, "
                     "and the lake obeys it when it can; `edgelog lake erasures` shows when it has",
                     silent->lake, silent->table, cause))};
  }
}

std::vector<std::string> Lakes::other_copies(const std::vector<std::string>& topics) const {
  std::vector<std::string> sentences, dead_letters;
  for (const Group& group : groups_) {
    std::vector<std::string> read = topics;
    std::erase_if(read, [&](const std::string& topic) { return !reads_topic(group, topic); });
    if (!read.empty() && lake_of(group).empty()) sentences.push_back(reader_sentence(group.name, joined(read)));
  }
  if (!groups_problem_.empty())
    sentences.push_back("Further sinks, queries and lakes may exist, since not all groups could be read: " +
                        groups_problem_);
  for (const Topic& topic : cluster_.topics())
    if (topic.internal() && topic.name.ends_with("dead-letters")) dead_letters.push_back(topic.name);
  if (!dead_letters.empty())
    sentences.push_back(
        fmt::format("Events that were refused stay in {} for the retention there.", joined(dead_letters)));
  sentences.emplace_back(
      "The list of devices keeps each device's name and room, but hides the latest values that were erased. "
      "`edgelog device forget SITE/DEVICE` removes a device, and SITE/ all of a site.");
  sentences.emplace_back(
      "Past alarms stay listed for 90 days, without their events. "
      "Mail, chat and webhooks keep the messages that they got, so delete those there.");
  return sentences;
}

LogRemains remains_in_log(Cluster& cluster, const std::string& name) {
  const auto found = cluster.topic(name);
  if (!found)
    return {fmt::format(
        "The topic {} is gone; `edgelog topic list --deleted` shows whether a bucket still has its events.", name)};
  std::vector<Topic> topics{*found};
  add_retention(cluster, topics);
  const Topic& topic = topics[0];
  if (topic.cleanup.empty())
    return {fmt::format("The log still has these events of {}; this user may not read for how long.", name)};
  if (topic.cleanup.find("delete") == std::string::npos)
    return {
        fmt::format("The log still has these events: {} is compacted, so each stays until its key gets a newer event "
                    "or a tombstone.",
                    name)};
  if (topic.retention_ms < 0)
    return {fmt::format("The log keeps these events without limit. To end that: edgelog topic set {} --retention 30d",
                        name)};
  const std::int64_t until_ms = io::wall_now().value() + std::min<std::int64_t>(topic.retention_ms, INT64_MAX / 2);
  return {
      fmt::format("The log, and its tier if it has one, may still have these events of {}. The last passes the topic's "
                  "retention by {}, and goes when its segment does.",
                  name, local_time_text(until_ms).substr(0, 16)),
      until_ms};
}

}  // namespace edgelog::ops::cli
