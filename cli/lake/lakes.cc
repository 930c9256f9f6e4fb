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
    if (cause.empty()) cause = "see the status page of edgelog-connect; an older worker ignores this request";
    return Error{Code::timeout,
                 printable(fmt::format(
                     "the lake {} has not finished, so the rows of {} may still be there: {}. The request is stored, "
                     "and the lake obeys it when it can; `edgelog lake erasures` shows when it has",
                     silent->lake, silent->table, cause))};
  }
}

}  // namespace edgelog::ops::cli
