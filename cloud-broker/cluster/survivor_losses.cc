#include "cloud-broker/cluster/survivor_losses.h"

#include <algorithm>
#include <optional>

namespace edgelog::broker::cluster {

namespace {

// `uploaded` is the end of the partition's history in the bucket.
std::optional<SurvivorLoss> loss_of_partition(const SurvivingPartition& partition, Offset uploaded, RecoveryMode mode) {
  using State = SurvivingPartition::State;
  using Cause = SurvivorLoss::Cause;
  if (partition.internal || partition.state == State::whole) return std::nullopt;
  if (partition.state == State::damaged) {
    if (partition.end < Offset{0}) return SurvivorLoss{partition.name, Cause::damaged};
    const std::int64_t events = partition.end - std::max(partition.start, uploaded);
    if (events <= 0) return std::nullopt;
    return SurvivorLoss{partition.name, Cause::damaged, events, partition.first_append_ms};
  }
  if (mode == RecoveryMode::together && !partition.only_replica) return std::nullopt;
  if (uploaded > Offset{0} && uploaded >= partition.end) return std::nullopt;
  if (partition.start == partition.end) return SurvivorLoss{partition.name, Cause::no_copy};
  if (mode == RecoveryMode::together) return std::nullopt;
  return SurvivorLoss{partition.name, Cause::unfinished, -1, partition.last_append_ms};
}

}  // namespace

std::vector<SurvivorLoss> losses_of(const Survivor& survivor, RecoveryMode mode) {
  std::vector<SurvivorLoss> losses;
  for (std::size_t index = 0; index < survivor.partitions.size(); ++index) {
    const bool has_history = index < survivor.histories.size() && survivor.histories[index];
    const Offset uploaded = has_history ? survivor.histories[index]->end : Offset{0};
    if (auto loss = loss_of_partition(survivor.partitions[index], uploaded, mode)) losses.push_back(std::move(*loss));
  }
  return losses;
}

}  // namespace edgelog::broker::cluster
