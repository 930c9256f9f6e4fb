#include "cloud-broker/cluster/salvager.h"

#include <algorithm>
#include <utility>

#include "cloud-broker/cluster/restorer.h"
#include "cloud-broker/log/sealed.h"
#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/partition/start_record.h"
#include "common/base/log.h"

namespace edgelog::broker::cluster {

namespace {
constexpr std::string_view consent_file = "recovering";
constexpr Duration salvage_interval = milliseconds(500);

// A partition that stays offline must not keep the consent alive, or it would cover later losses too.
bool needs_consent(const Replica& replica, NodeId self) {
  const raft::Core& core = replica.core;
  if (!core.lost_data()) return replica.joining();
  return !std::ranges::all_of(core.copies(), [&](NodeId node) {
    if (node == self) return core.log() == no_log;
    const auto holding = core.holdings().find(node);
    return holding != core.holdings().end() && holding->second.log == no_log;
  });
}

std::optional<raft::Salvaged> salvage_of(const Replica& replica, NodeId self) {
  const raft::Core& core = replica.core;
  auto holdings = core.holdings();
  holdings[self] = {core.epoch(), position_of(*replica.partition), core.voters(), true};
  return raft::salvage(self, holdings, core.copies());
}

// The other replicas were quicker, and have elected a leader above the epochs that the restore and their own salvage
// skipped. Skipping again would depose it, and overtake the epochs of a later restore of the same copies.
bool follows_recovered_leader(const raft::Core& core, port::Disk& disk) {
  const auto is_ahead = [&core](const auto& each) { return each.second.epoch > core.epoch(); };
  if (!core.leader() || std::ranges::any_of(core.holdings(), is_ahead)) return false;
  const std::optional<StartRecord> started = read_start_record(disk);
  return started && started->last_restore && core.epoch() > started->last_restore->epoch;
}
}  // namespace

Status consent_to_loss(port::Disk& disk) {
  auto file = TAKE(disk.open(consent_file, port::OpenMode::fresh));
  disk.close(file);
  return disk.sync_now({std::string(consent_file)}, {""});
}

Status forget_consent(port::Disk& disk) {
  TRY(disk.remove(consent_file));
  return disk.sync_directory("");
}

Salvager::Salvager(Replicas& replicas, const Assignments& assignments, port::Disk& disk, Name name, CaughtUp caught_up)
    : replicas_(replicas),
      assignments_(assignments),
      disk_(disk),
      name_(std::move(name)),
      caught_up_(std::move(caught_up)),
      consented_(static_cast<bool>(disklog::read_file(disk, consent_file, 1))) {}

void Salvager::tick(Instant now, bool knows_topics) {
  if (now < tick_at_) return;
  tick_at_ = now + salvage_interval;
  stranded_.clear();
  const std::vector<PartitionId> observers(replicas_.observers().begin(), replicas_.observers().end());
  for (const PartitionId& id : observers) consider(now, *replicas_.find(id), knows_topics);
  const auto waits = [this](const auto& each) { return needs_consent(*each.second, replicas_.self()); };
  if (consented_ && knows_topics && std::ranges::none_of(replicas_.all(), waits)) withdraw_consent();
}

// Of two voters, the other has all that was committed, and cannot be elected while this one insists on more.
void Salvager::lower_floor(Instant now, const Replica& replica, bool knows_topics) {
  const PartitionId id = replica.partition->id();
  if (replica.core.leader() || !knows_topics || assignments_.moves(id)) return;
  const auto outcome = salvage_of(replica, replicas_.self());
  if (!outcome || !outcome->lossless || outcome->voters.size() != 2) return;
  if (outcome->floor && *outcome->floor < *replica.core.floor()) replicas_.salvage(now, id, *outcome);
}

void Salvager::consider(Instant now, Replica& replica, bool knows_topics) {
  const raft::Core& core = replica.core;
  if (replica.truncating()) return;
  if (core.rebuilds()) return lower_floor(now, replica, knows_topics);
  if (!core.lost_data() || core.informed()) return;
  Partition& partition = *replica.partition;
  auto outcome = salvage_of(replica, replicas_.self());
  if (!outcome) return;
  if (!consented_) {
    if (assignments_.moves(partition.id())) return;  // the voters may be others by now
    if (!outcome->lossless) return stranded_.push_back(partition.id());
    if (outcome->voters.size() != 2 || !knows_topics) return;  // more voters elect a leader without this one
  }
  if (!outcome->lossless && !has_all_of_bucket(partition.id(), outcome->voters)) return;
  // An unfinished copy has not received the producers of deleted records, and nobody else has them.
  if (!outcome->floor && lacks_snapshot(partition) && !partition.log().write_ending()) return;
  if (!outcome->lossless && follows_recovered_leader(core, disk_))
    outcome->epoch = core.epoch();
  else if (!outcome->lossless)
    LOG(warning, "{}: continuing from the best replica, which ends at offset {}; any later records are lost",
        name_(partition.id()), outcome->floor.value_or(core.log()).end.value());
  replicas_.salvage(now, partition.id(), *outcome);
}

// Each replica that gets its vote back has what the bucket has, and so elects no leader that lacks it.
bool Salvager::has_all_of_bucket(const PartitionId& id, const std::vector<NodeId>& voters) {
  const auto begin = [this, id] {
    Replica* const replica = replicas_.find(id);
    if (replica == nullptr || !replica->core.lost_data() || replica->core.informed() || replica->truncating())
      return false;
    replica->begin_truncation();
    return true;
  };
  return !caught_up_ || caught_up_(id, {voters, begin, [this, id] { replicas_.log_replaced(id); }});
}

void Salvager::withdraw_consent() {
  if (!disk_.remove(consent_file)) return;
  consented_ = false;
  LOG(info, "the recovery has chosen all replicas; any further loss needs another `edgelog-broker recover`");
  disk_.sync({}, {""}, port::Urgency::background, [](const Status& synced) {
    if (!synced) LOG(warning, "the end of the recovery cannot be stored: {}", synced.error().what);
  });
}

}  // namespace edgelog::broker::cluster
