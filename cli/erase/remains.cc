#include "cli/erase/remains.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/uplink/commands.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"
#include "ops/model/watched.h"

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
  return {std::move(copy), by_itself,
          fmt::format("until retention deletes their segment, after {}", local_time_text(until_ms).substr(0, 16))};
}

Remainder remainder_of_query(Cluster& cluster, const cli::QueryLink& query) {
  Remainder results = until_retention(
      cluster,
      fmt::format("Results of the query {} in {} that count these events without naming them", query.name, query.to),
      query.to);
  if (results.end == Remainder::End::by_step)
    results.how = "delete that topic, and run the query under a new name once the log has lost the events";
  return results;
}

Remainder remainder_of_group(const std::string& group, const std::string& topics) {
  if (group.starts_with(lake::group_prefix))
    return {fmt::format("What the sink {} has copied of {}", group.substr(lake::group_prefix.size()), topics),
            Remainder::End::by_step, "delete the rows in its database or service, once it has caught up"};
  return {fmt::format("What the consumer group {} has read of {}", group, topics), Remainder::End::by_step,
          "ask its owner to erase that"};
}

}  // namespace

Remainder remainder_in_log(Cluster& cluster, const std::string& topic, std::int64_t events) {
  return until_retention(
      cluster, fmt::format("{} in the log of {}, which Kafka clients still get", plural(events, "hidden event"), topic),
      topic);
}

Remainder remainder_in_lake_copy(const std::string& url) {
  if (url.find("/.replaced-") != std::string::npos)
    return {"The table that was set aside in " + url, Remainder::End::by_step, "delete that folder"};
  return {"The lake's copy in " + url, Remainder::End::by_step, "let its backup or `edgelog lake copy` run again"};
}

Remainders remainders_of_readers(Cluster& cluster, const cli::Lakes& lakes, const std::vector<std::string>& topics) {
  Remainders remainders;
  for (const cli::QueryLink& query : lakes.queries())
    if (std::ranges::find_first_of(query.from, topics) != query.from.end())
      remainders.push_back(remainder_of_query(cluster, query));
  for (const Group& group : lakes.groups()) {
    std::vector<std::string> read = topics;
    std::erase_if(read,
                  [&](const auto& topic) { return std::ranges::count(group.positions, topic, &Position::topic) == 0; });
    const bool is_lake = group.name.starts_with(lake::group_prefix) && group.name.ends_with(lake::group_suffix);
    const bool is_listed = group.name.starts_with(cli::query_group_prefix) &&
                           std::ranges::count(lakes.queries(), group.name.substr(cli::query_group_prefix.size()),
                                              &cli::QueryLink::name) > 0;
    if (!read.empty() && !is_lake && !is_listed) remainders.push_back(remainder_of_group(group.name, joined(read)));
  }
  return remainders;
}

Remainders remainders_elsewhere(Cluster& cluster) {
  using enum Remainder::End;
  Remainders remainders;
  if (const std::string outcomes(uplink::outcomes_topic); cluster.topic(outcomes))
    remainders.push_back(
        until_retention(cluster, "Any command to a device that had the value, in " + outcomes, outcomes));
  if (cluster.topic(alerts_topic)) {
    remainders.push_back(
        {"Past alarms, with their device but without their event", by_itself, "90 days after their end"});
    remainders.push_back({"Messages that were sent", by_step, "delete them in your mail and chat"});
  }
  remainders.push_back({"The sites' copies of delivered events", by_itself,
                        "after `keep_delivered`, by default three days of being online; agent.db may hold older "
                        "bytes until new events overwrite them"});
  remainders.push_back({"Earlier backups and exports", by_step,
                        "nightly backups expire, by default after seven days; delete the others. Until then, keep the "
                        "output of `edgelog lake erasures --json`, to repeat it after a restore"});
  return remainders;
}

}  // namespace edgelog::ops::erasing
