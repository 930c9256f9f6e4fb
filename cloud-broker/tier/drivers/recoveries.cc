#include "cloud-broker/tier/drivers/recoveries.h"

#include <fmt/format.h>

#include <utility>

#include "cloud-broker/tier/drivers/catch_up.h"
#include "common/base/log.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::broker::tier {

namespace {
constexpr std::size_t recoveries_running_max = 64;
constexpr Duration recovery_memory = seconds(10);  // The caller asks twice a second while it waits.
}  // namespace

bool Recoveries::is_caught_up(const PartitionId& partition, const Replacement& replacement) {
  const Tier* const tier = environment_.tier(partition);
  // Old decisions of the coordinators would not fit the partitions that survived.
  if (tier == nullptr || partition.topic == wire::transaction_topic_id) return true;
  Recovery& recovery = recoveries_[partition];
  recovery.asked_at = environment_.now;
  if (recovery.stage == Stage::done) return recoveries_.erase(partition) > 0;
  if (recovery.stage == Stage::running || running_ >= recoveries_running_max) return false;
  recovery.stage = Stage::running;
  ++running_;
  find_newest_manifest(environment_.bucket, *tier, folders_to_search(*tier, environment_.parent_generation),
                       [this, partition, whole = tier->whole, replacement](Result<std::optional<Manifest>> newest) {
                         if (!newest) return ended(partition, newest.error());
                         *newest ? catch_up(partition, std::move(**newest), whole, replacement)
                                 : ended(partition, Ok{});
                       });
  return false;
}

void Recoveries::catch_up(const PartitionId& partition, Manifest manifest, bool whole, const Replacement& replacement) {
  const Partition* const replica = environment_.whole_replica(partition);
  if (replica == nullptr || !is_behind(*replica, manifest)) return ended(partition, Ok{});
  // A stand-in proves no object, so the records on this disk may be the last copy.
  if (manifest.key.empty() && replica->local_start() < replica->end()) return ended(partition, Ok{});
  if (!replacement.begin()) return ended(partition, Error{Code::closed, "its replica is busy"});
  LOG(warning, "{}: this replica ends at offset {}, and continues at {}, where its history in {} ends",
      environment_.name(partition), replica->end().value(), manifest.end.value(), environment_.bucket.name());
  CatchUp::start(environment_.bucket, environment_.store, {partition, std::move(manifest), whole, replacement.voters},
                 [this, partition, end = replacement.end](const Status& outcome) {
                   end();
                   ended(partition, outcome);
                 });
}

void Recoveries::ended(const PartitionId& partition, const Status& outcome) {
  --running_;
  recoveries_.at(partition) = {outcome ? Stage::done : Stage::due, environment_.now,
                               outcome ? "" : outcome.error().what};
}

void Recoveries::tick() {
  std::erase_if(recoveries_, [this](const auto& each) {
    return each.second.stage != Stage::running && environment_.now - each.second.asked_at > recovery_memory;
  });
}

std::string Recoveries::problem() const {
  for (const auto& [partition, recovery] : recoveries_)
    if (!recovery.failure.empty())
      return fmt::format("The recovery of {} waits until its history can be read from the bucket: {}.",
                         environment_.name(partition), recovery.failure);
  return {};
}

}  // namespace edgelog::broker::tier
