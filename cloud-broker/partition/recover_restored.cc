// The part of a start that notices a restore. Agents and sinks learn of it from the leader epochs alone, so a copy of a
// directory must not use the epochs that its original went on to use.
#include <algorithm>

#include "cloud-broker/partition/leaps.h"
#include "cloud-broker/partition/start_record.h"
#include "cloud-broker/partition/store_state.h"
#include "common/base/log.h"

namespace edgelog::broker {
namespace {

// In a cluster an epoch begins with an election, and the next one is held above the highest term.
void raise_term(Partition& partition, LeaderEpoch term) {
  if (partition.epochs().empty() || !partition.damage().empty()) return;
  partition.note_vote(term, partition.vote() == observer ? observer : NodeId{-1}, partition.vote_floor());
}

}  // namespace

std::optional<StartRecord> StoreState::notice_restore() {
  if (!context.config.birth) return std::nullopt;
  const Birth birth = context.config.birth();
  const std::optional<StartRecord> last = read_start_record(disk_);
  StoreIdentity& identity = context.identity;
  if (last) identity.last_restore = last->last_restore;

  WallMillis used_until = last ? last->at : WallMillis{0};
  bool has_data = false;
  for (const auto& [id, partition] : partitions) {
    has_data = has_data || !partition->epochs().empty();
    for (const Segment& segment : partition->log().segments())
      used_until = std::max(used_until, WallMillis{segment.info.last_append_ms});
  }
  // The limit keeps the duration in range, whatever the clock says.
  constexpr std::int64_t idle_ms_max = 100LL * 365 * 86'400'000;
  const std::int64_t idle_ms = used_until.value() > 0 ? birth.now.value() - used_until.value() : 0;
  const Duration idle = milliseconds(std::clamp<std::int64_t>(idle_ms, 0, idle_ms_max));

  identity.restored = has_data && (last ? last->birthmark != birth.mark : birth.looks_copied);
  if (last && (!identity.restored || last->is_marked_as_restored())) identity.rewind = last->rewind;
  if (identity.restored) {
    const LeaderEpoch epoch = epoch_after_restore(identity.epoch, idle);
    identity.last_restore = Restore{birth.now, epoch};
    LOG(warning,
        "this data directory was restored or moved; it was last in use {} s ago. Leader epochs continue at {}, so "
        "that sites and sinks check what the log still has",
        to_millis(idle) / 1000, epoch.value());
    if (!context.config.replicated) identity.epoch = epoch;
    for (auto& [id, partition] : partitions)
      if (context.config.replicated) raise_term(*partition, epoch);
  } else if (has_data && !context.config.replicated) {
    identity.epoch = epoch_after_pause(identity.epoch, idle);  // a disk's snapshot looks like a pause
  }
  return StartRecord{std::max(birth.now, WallMillis{0}), birth.mark, identity.last_restore, identity.rewind};
}

}  // namespace edgelog::broker
