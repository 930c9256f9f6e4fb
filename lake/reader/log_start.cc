#include "lake/reader/log_start.h"

#include <algorithm>
#include <set>

#include "common/text/numbers.h"
#include "lake/reader/batches.h"
#include "ops/kafka/epochs.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {
namespace {

// Nothing if the settings are unknown, or if the topic also deletes by size.
std::optional<std::int64_t> only_retention_ms(Cluster& cluster, const std::string& topic) {
  const auto settings = topic_settings(cluster, topic);
  if (!settings) return std::nullopt;
  const auto limit = [&](const std::string& name) {
    const TopicSetting* const setting = find_named(*settings, name);
    return setting != nullptr ? text::number_in<std::int64_t>(setting->value) : unknown;
  };
  if (limit("retention.bytes") >= 0 || limit("retention.ms") < 0) return std::nullopt;
  return limit("retention.ms");
}

}  // namespace

Result<std::vector<PartitionInLog>> read_partitions(Cluster& cluster, const std::string& topic) {
  const auto starts = TAKE(offsets_at(cluster, topic, at_start));
  const auto ends = TAKE(ends_with_epochs(cluster, topic));
  std::vector<PartitionInLog> partitions;
  for (std::size_t i = 0; i < std::min(starts.size(), ends.size()); ++i) {
    const Range range{PartitionIndex{static_cast<std::int32_t>(i)}, starts[i], ends[i].offset};
    partitions.push_back({topic, range, ends[i].epoch});
  }
  return partitions;
}

std::optional<std::int64_t> first_timestamp_ms(Cluster& cluster, const std::string& topic, const Range& in_log) {
  const auto first = fetch_batches(cluster, {topic, in_log.partition, in_log.from}, 1);
  if (!first || first->all.empty()) return std::nullopt;
  return first->all[0].header.base_timestamp;
}

// What a partition has deleted is older than its first event. Retention by time cuts all alike, so a quiet partition
// then does not count. The first event may also be a late one, from before the retention.
std::int64_t log_complete_since_ms(Cluster& cluster, const std::vector<PartitionInLog>& partitions) {
  const std::int64_t now_ms = io::wall_now().value();
  std::set<std::int64_t> firsts_ms;
  for (const PartitionInLog& log : partitions)
    if (log.range.from > 0) firsts_ms.insert(first_timestamp_ms(cluster, log.topic, log.range).value_or(now_ms));
  if (firsts_ms.empty()) return 0;
  const auto retention_ms = only_retention_ms(cluster, partitions.front().topic);
  return std::min(retention_ms ? std::max(*firsts_ms.begin(), now_ms - *retention_ms) : *firsts_ms.rbegin(), now_ms);
}

}  // namespace edgelog::ops
