// What the group service does with records that are older than a restore or an undelete. After a restore,
// RestoredOffsets asks the partitions' leaders.
#include <algorithm>

#include "cloud-broker/server/group_service.h"
#include "common/base/log.h"

namespace edgelog::broker {

void GroupService::note_restored(Shard& shard, group::Record& record) const {
  if (const auto* const offset = std::get_if<group::OffsetRecord>(&record)) {
    // A single broker also leaps after a long pause, or over a flipped bit in a batch's epoch. Its offsets and records
    // share one journal, so only a copy of its files can leave an offset beyond an end.
    if (!offset->value || (!leads_ && !store_.identity().last_restore)) return;
    WallMillis& newest = shard.unchecked[offset->key].committed_at;
    newest = std::max(newest, offset->value->committed_at);
    return;
  }
  // Members that kept running have positions in the log that was lost. Without their membership they join again and
  // fetch the offsets.
  if (auto* const consumer = std::get_if<group::ConsumerRecord<group::Ownership>>(&record); consumer && consumer->value)
    consumer->value = group::fenced(std::move(*consumer->value));
  auto* const classic = std::get_if<group::GroupRecord>(&record);
  if (classic == nullptr) return;
  auto& snapshot = classic->value;
  if (!snapshot || snapshot->members.empty()) return;
  *snapshot = {snapshot->protocol_type, snapshot->generation + 1, std::nullopt, std::nullopt, at_.wall, {}};
}

bool GroupService::has_unchecked() const {
  return std::ranges::any_of(shards_, [](const Shard& shard) { return shard.coordinator && !shard.unchecked.empty(); });
}

void GroupService::check_restored(group::At at, const OffsetLimit& limit_of) {
  for (Shard& shard : shards_) {
    if (!shard.coordinator) continue;
    for (auto each = shard.unchecked.begin(); each != shard.unchecked.end();) {
      auto& [key, unchecked] = *each;
      // An open transaction may still bring an offset from before the restore.
      const bool done = lower(at, shard, key, unchecked, limit_of) && !shard.coordinator->pending(key);
      each = done ? shard.unchecked.erase(each) : std::next(each);
    }
  }
}

// True if the committed offset is valid now.
bool GroupService::lower(group::At at, Shard& shard, const group::OffsetKey& key, Unchecked& unchecked,
                         const OffsetLimit& limit_of) {
  const group::CommittedOffset* const offset = shard.coordinator->committed(key.group, key.topic, key.partition);
  if (offset == nullptr || !unchecked.rejects(*offset) || orphaned(key.topic, offset->topic_id)) return true;
  if (!unchecked.limit) unchecked.limit = limit_of(key, unchecked.committed_at);
  if (!unchecked.limit) return false;
  if (!unchecked.rejects(*offset)) return true;

  const Offset was = offset->offset;
  group::Effects effects;
  effects.records.emplace_back(group::OffsetRecord{
      key, group::CommittedOffset{*unchecked.limit, LeaderEpoch{-1}, offset->metadata, at.wall, offset->expires_at}});
  carry_out(at, shard, std::move(effects), [](wire::ErrorCode) {});
  if (shard.coordinator->committed(key.group, key.topic, key.partition)->offset == was) return false;  // no room
  LOG(warning, "group {:?}: lowered its offset in {}-{} from {} to {}, where the restored log ends",
      key.group.substr(0, 200), key.topic, key.partition.value(), was.value(), unchecked.limit->value());
  return true;
}

// False: `topic` is not that one after an undelete. The deletion has lost what was not uploaded, and new events take
// those offsets, so no group may be beyond the end that came back.
bool GroupService::continue_undeleted(group::At at, Shard& shard, const std::string& topic, const Uuid& deleted_id) {
  const Topic* const successor = controller_.find(topic);
  if (successor == nullptr || !undeleted_end(successor->config, deleted_id, PartitionIndex{0})) return false;
  group::Effects removals;
  shard.coordinator->topic_removed(topic, deleted_id, removals);
  for (const group::Record& removal : removals.records) {
    const group::OffsetKey& key = std::get<group::OffsetRecord>(removal).key;
    const auto* const before = shard.coordinator->committed(key.group, key.topic, key.partition);
    if (before == nullptr || shard.coordinator->pending(key)) continue;  // until its transaction has ended
    const Offset end = undeleted_end(successor->config, deleted_id, key.partition).value_or(Offset{0});
    group::Effects effects;
    effects.records.emplace_back(
        group::OffsetRecord{key, group::CommittedOffset{std::min(before->offset, end), LeaderEpoch{-1},
                                                        before->metadata, before->committed_at, before->expires_at}});
    carry_out(at, shard, std::move(effects), [](wire::ErrorCode) {});
  }
  return true;
}

}  // namespace edgelog::broker
