#include "gateway/core/log_view.h"

#include <algorithm>
#include <utility>

#include "common/uplink/names.h"

namespace edgelog::gateway {
namespace {

bool is_known(const uplink::TopicPartition& state) { return state.end.value() >= 0 && state.leader_epoch.value() >= 0; }

}  // namespace

bool LogChanges::concerns(const std::string& topic, PartitionIndex partition) const {
  const auto found = partitions.find(topic);
  return all || topics.contains(topic) || (found != partitions.end() && found->second.contains(partition));
}

void LogView::answered(const uplink::BatchAnswer& answer) {
  const auto topic = topics_.find(answer.batch.topic);
  const auto at = static_cast<std::size_t>(answer.partition.value());
  if (answer.error != 0 || topic == topics_.end() || at >= topic->second.partitions.size()) return;
  uplink::TopicPartition& highest = topic->second.partitions[at].answered;
  if (answer.offset >= highest.end) highest = {answer.offset + 1, answer.leader_epoch};
}

void LogView::poll_began() {
  for (auto& [name, topic] : topics_)
    for (Partition& partition : topic.partitions)
      partition.least_end = std::max(partition.least_end, std::exchange(partition.answered, {}).end);
}

bool LogView::update(Partition& partition, const uplink::TopicPartition& now) {
  const bool has_epoch = now.leader_epoch.value() >= 0, has_end = now.end.value() >= 0;
  const bool other_epoch = has_epoch && now.leader_epoch != partition.epoch;
  const bool went_back = has_end && now.end < partition.least_end;
  const bool became_known = is_known(now) && std::exchange(partition.told_unknown, false);
  partition.polled = now;
  if (has_epoch) partition.epoch = now.leader_epoch;
  if (has_end) partition.least_end = now.end;
  return other_epoch || went_back || became_known;
}

LogChanges LogView::polled(const uplink::TopicList& list) {
  LogChanges changes;
  changes.all = std::exchange(producer_memory_ms_, list.producer_memory_ms) != list.producer_memory_ms;
  auto before = std::exchange(topics_, {});
  for (const uplink::TopicEntry& entry : list.topics) {
    Topic& topic = topics_[entry.name];
    if (auto known = before.extract(entry.name)) topic = std::move(known.mapped());
    if (topic.message_bytes_max != entry.message_bytes_max || topic.partitions.size() != entry.partitions.size())
      changes.topics.insert(entry.name);
    topic.message_bytes_max = entry.message_bytes_max;
    topic.partitions.resize(entry.partitions.size());
    for (std::size_t i = 0; i < entry.partitions.size(); ++i)
      if (update(topic.partitions[i], entry.partitions[i]))
        changes.partitions[entry.name].emplace(static_cast<std::int32_t>(i));
  }
  for (const auto& [name, gone] : before) changes.topics.insert(name);
  return changes;
}

PartitionIndex LogView::partition_for(const std::string& agent, const std::string& topic, PartitionIndex own) const {
  if (own.value() >= 0) return own;
  const auto found = topics_.find(topic);
  if (found == topics_.end() || found->second.partitions.empty()) return PartitionIndex{-1};
  return uplink::partition_of(agent, static_cast<std::int32_t>(found->second.partitions.size()));
}

std::optional<uplink::SiteTopic> LogView::tell(const std::string& topic, PartitionIndex partition) {
  const auto found = topics_.find(topic);
  if (found == topics_.end() || partition.value() < 0) return std::nullopt;
  auto& partitions = found->second.partitions;
  uplink::SiteTopic told{
      topic, found->second.message_bytes_max, static_cast<std::int32_t>(partitions.size()), partition, {}};
  if (partition.value() >= told.partition_count) return told;
  Partition& own = partitions[static_cast<std::size_t>(partition.value())];
  told.state = own.polled;
  own.told_unknown = own.told_unknown || !is_known(own.polled);
  // An end before a batch that was answered during the poll would look like a loss to the batch's site.
  if (is_known(own.polled) && own.answered.leader_epoch == own.polled.leader_epoch)
    told.state.end = std::max(own.polled.end, own.answered.end);
  return told;
}

}  // namespace edgelog::gateway
