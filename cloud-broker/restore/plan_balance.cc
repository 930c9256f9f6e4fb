#include "cloud-broker/restore/plan_balance.h"

#include <fmt/format.h>

#include <algorithm>

namespace edgelog::restore {
namespace {

void add_runs(EpochRuns& runs, const std::vector<broker::disklog::EpochStart>& epochs, Offset end) {
  for (std::size_t i = 0; i < epochs.size(); ++i)
    runs.push_back(
        {epochs[i].epoch, epochs[i].start, i + 1 < epochs.size() ? std::min(epochs[i + 1].start, end) : end});
}

EpochRuns restored_runs(const broker::TierKey& key, const PartitionPlan& partition, const Outline* file) {
  EpochRuns runs;
  if (file != nullptr && partition.source != PartitionPlan::Source::bucket && file->epochs.contains(key))
    runs = file->epochs.at(key);
  if (partition.history)
    add_runs(runs, partition.history->manifest.epochs, partition.passes_file() ? partition.end : partition.history_end);
  return runs;
}

// An earlier restore has given the same offsets to other events. Two logs that have the same epoch at an offset have
// the same records up to there, as in Raft.
Offset shared_end(const Holdings::Partition& present, const EpochRuns& restored, Offset restored_end) {
  EpochRuns own;
  add_runs(own, present.epochs, present.end);
  Offset agreed{0}, differs{0};
  for (const EpochRun& theirs : restored)
    for (const EpochRun& ours : own) {
      const Offset to = std::min(theirs.to, ours.to);
      if (std::max(theirs.from, ours.from) >= to) continue;
      Offset& reach = theirs.epoch == ours.epoch ? agreed : differs;
      reach = std::max(reach, to);
    }
  return differs > agreed ? agreed : restored_end;
}

// An undeleted topic has a new id and the old offsets.
bool is_same_topic(const broker::Topic& one, const broker::Topic& other) {
  return one.id == other.id || std::ranges::count(broker::previous_ids(one.config), other.id) > 0 ||
         std::ranges::count(broker::previous_ids(other.config), one.id) > 0;
}

std::int64_t hole_offsets(const PartitionPlan& partition) {
  std::int64_t sum = 0;
  for (const Loss& hole : holes_in(partition)) sum += hole.end - hole.base;
  return std::min(sum, partition.end - partition.start);
}

// The time up to which the restored partition is complete, or -1 if no source has it.
std::int64_t restored_until_ms(const broker::TierKey& key, const PartitionPlan& partition, const Outline* file) {
  const std::int64_t of_file = file != nullptr && file->held.contains(key) ? file->heading.at.value() : -1;
  return partition.passes_file() ? std::max(of_file, partition.history->tier.append_ms) : of_file;
}

// What is known without the present log.
Balance restored_balance(const std::string& topic, const broker::TierKey& key, const PartitionPlan& partition,
                         const Outline* file) {
  const std::int64_t holes = hole_offsets(partition);
  Balance balance{.topic = topic, .afterwards = partition.end - partition.start - holes, .lost = holes};
  if (holes > 0) balance.cause = "damage in the bucket";
  balance.uncounted = true;
  balance.uncounted_after_ms = restored_until_ms(key, partition, file);
  if (partition.source == PartitionPlan::Source::none && !topic.starts_with("__"))
    balance.cause = file != nullptr ? "neither the file nor the bucket has it" : "not in the bucket";
  return balance;
}

// The restored log has the present one's offsets from `kept.first` up to `kept.second`.
void count_loss(Balance& balance, const Holdings& log, const broker::TierKey& key, std::pair<Offset, Offset> kept) {
  const Holdings::Partition& held = log.partitions.at(key);
  const Offset from = std::clamp(kept.first, held.start, held.end), to = std::clamp(kept.second, from, held.end);
  balance.now = held.end - held.start;
  const std::int64_t lost = balance.now - (to - from);
  if (lost > 0 && balance.lost == 0 && log.time_at)
    balance.lost_since_ms = log.time_at(key, from > held.start ? held.start : to);
  balance.lost += lost;
}

// The plan has no place for this partition's events.
Balance dropped_balance(const std::string& topic, const Holdings& log, const broker::TierKey& key) {
  Balance balance{.topic = topic, .now = -1};
  balance.uncounted = !log.partitions.contains(key);
  if (!balance.uncounted) count_loss(balance, log, key, {Offset{0}, Offset{0}});
  return balance;
}

Balance planned_balance(const broker::Topic& topic, const broker::TierKey& key, const Plan& plan, const Outline* file,
                        Present present) {
  const PartitionPlan& partition = plan.partitions.at(key);
  Balance balance = restored_balance(topic.name, key, partition, file);
  const broker::Topic* const before = present.log != nullptr ? present.log->controller.find(topic.name) : nullptr;
  const bool exists = before != nullptr && is_same_topic(*before, topic) && key.second.value() < before->partitions;
  if (!exists || !present.log->partitions.contains({before->id, key.second})) {
    if (exists || present.unreadable) balance.now = -1;
    if (file != nullptr && file->held.contains(key))
      balance.lost += std::max<std::int64_t>(0, partition.start - file->held.at(key).start);
    return balance;
  }
  const broker::TierKey own{before->id, key.second};
  const Holdings::Partition& held = present.log->partitions.at(own);
  const Offset shared = shared_end(held, restored_runs(key, partition, file), partition.end);
  count_loss(balance, *present.log, own, {partition.start, shared});
  // A log that lacks restored events has not seen what followed them either.
  balance.uncounted = std::min(shared, held.end) < partition.end;
  if (balance.lost == 0 && !balance.uncounted) balance.cause.clear();
  return balance;
}

}  // namespace

// The records that the file has are not lost, whatever became of their objects.
Losses holes_in(const PartitionPlan& partition) {
  Losses holes;
  if (!partition.history) return holes;
  const History& history = *partition.history;
  if (!history.damage.empty() && partition.history_end > partition.start)
    holes.push_back({partition.start, partition.history_end, history.damage});
  for (const Loss& loss : history.losses) {
    const bool is_later = partition.passes_file() && loss.end > history.settled_end;
    const Offset base = std::max(loss.base, loss.base < partition.history_end ? partition.start : history.settled_end);
    const Offset end = is_later ? loss.end : std::min(loss.end, partition.history_end);
    if (base < end) holes.push_back({base, end, loss.why});
  }
  return holes;
}

std::vector<Balance> balance_of(const Plan& plan, const Outline* file, Present present) {
  std::vector<Balance> all;
  const broker::Controller& restored = plan.metadata.controller;
  for (const auto& [name, topic] : restored.topics())
    for (std::int32_t index = 0; index < topic.partitions; ++index)
      all.push_back(planned_balance(topic, {topic.id, PartitionIndex{index}}, plan, file, present));
  if (present.log == nullptr) return all;
  for (const auto& [name, topic] : present.log->controller.topics()) {
    const broker::Topic* const kept = restored.find(name);
    const bool stays = kept != nullptr && is_same_topic(*kept, topic);
    for (std::int32_t index = stays ? kept->partitions : 0; index < topic.partitions; ++index) {
      Balance& dropped = all.emplace_back(dropped_balance(name, *present.log, {topic.id, PartitionIndex{index}}));
      if (!stays && !name.starts_with("__") && !name.starts_with("edgelog."))
        dropped.cause = "created after the backup";
    }
  }
  return all;
}

std::vector<Balance> balance_of_joining(const Holdings& present) {
  std::vector<Balance> all;
  for (const auto& [key, held] : present.partitions) {
    Balance& balance = all.emplace_back(dropped_balance(present.controller.find(key.first)->name, present, key));
    balance.afterwards = -1;
    balance.at_most = true;
  }
  return all;
}

// The restore appends to the brokers' own logs, and compaction may have left nothing at the start of a partition.
std::vector<std::string> broken_promises(const Plan& promised, const Plan& performed, const Holdings& result) {
  std::vector<std::string> broken;
  for (const auto& [key, partition] : promised.partitions) {
    const std::string name = partition_name(promised.metadata.controller, key);
    const auto found = result.partitions.find(key);
    if (found == result.partitions.end()) {
      broken.push_back(name + " is missing or damaged");
      continue;
    }
    const Holdings::Partition& held = found->second;
    const bool compacted = broker::config_holds(result.controller.find(key.first)->config, "cleanup.policy", "compact");
    std::int64_t missing = partition.end - std::clamp(held.end, partition.start, partition.end);
    if (!compacted) missing += std::clamp(held.start, partition.start, partition.end) - partition.start;
    if (const auto done = performed.partitions.find(key); done != performed.partitions.end())
      missing = std::max(missing, hole_offsets(done->second) - hole_offsets(partition));
    if (missing > 0) broken.push_back(fmt::format("{} lacks {} of the events that were promised", name, missing));
  }
  return broken;
}

std::vector<Events> by_topic(const std::vector<Events>& all) {
  std::map<std::string, Events> sums;
  for (const Events& each : all) {
    const std::string topic = each.of_partition ? each.name.substr(0, each.name.rfind('-')) : each.name;
    Events& sum = sums.try_emplace(topic, Events{topic, 0, each.since_ms, false}).first->second;
    sum.count = sum.count < 0 || each.count < 0 ? -1 : sum.count + each.count;
    sum.since_ms = std::min(sum.since_ms, each.since_ms);
  }
  std::vector<Events> topics;
  topics.reserve(sums.size());
  for (auto& [name, sum] : sums) topics.push_back(std::move(sum));
  return topics;
}

}  // namespace edgelog::restore
