// A checkpoint lets the journal forget: (1) what segments and snapshots hold is synced, (2, 3) the manifests that
// changed are written twice, (3, 4) and so is the list of positions. Then the journal's files may be used again.
// It runs beside the rounds. A crash in between leaves the journal as it was, so all of it is done again.
#include <algorithm>

#include "cloud-broker/log/sealed.h"
#include "cloud-broker/partition/compaction_pass.h"
#include "cloud-broker/partition/store_state.h"
#include "common/base/assert.h"
#include "common/base/log.h"

namespace edgelog::broker {

namespace {
// Each holds a descriptor, and what it needs of this thread must not hold up requests.
constexpr std::size_t syncs_max = 64;
// Removing a file can take milliseconds. After thousands of partitions have rolled, retention removes the others.
constexpr std::size_t pruned_snapshots_max = 32;

// Whether a stop now leaves files that no manifest names. Only a start that does not trust the checkpoint removes them.
bool leaves_files(const StoreState& store) {
  const auto awaits_sync = [](const auto& each) { return CompactionPass::awaits_sync(each.second->log()); };
  return !store.context.doomed.empty() || std::ranges::any_of(store.partitions, awaits_sync);
}
}  // namespace

void StoreState::begin_checkpoint(bool clean) {
  if (failed_) return;
  if (checkpoint_ || cut_is_due()) {  // S13
    checkpoint_again_ = true;
    return;
  }
  checkpoint_ = CheckpointRun{};  // clang cannot emplace a nested class with member initialisers here
  checkpoint_->id = ++checkpoint_ids_;
  checkpoint_clean_ = clean;
  checkpoint_->round = durable_round_;
  bytes_at_checkpoint_ = context.metrics.appended_bytes.value();
  for (auto& [id, partition] : partitions) checkpoint_->positions.push_back(partition->log().saved_position());
  for (const auto& [id, log] : context.unsaved) {
    if (log->segments().empty()) continue;
    checkpoint_->logs.push_back(log);
    checkpoint_->steps.emplace_back([this, log] { return sync_segments(*log); });
  }
  // Removed partitions: their directories were deleted when the removal became durable. Those of this round or earlier
  // are over when the checkpoint is: see removed_.
  checkpoint_->steps.emplace_back([this]() -> Status {
    sync_in_background({}, {std::string(disklog::partitions_directory)});
    return Ok{};
  });
  continue_checkpoint();
}

// Begins steps of the present stage while there is room for their syncs, and the next stage when all are done.
void StoreState::continue_checkpoint() {
  while (checkpoint_ && !failed_) {
    CheckpointRun& run = *checkpoint_;
    if (run.steps.empty() && run.outstanding > 0) return;
    if (run.steps.empty()) {
      if (++run.stage > 3) return end_checkpoint();
      plan_stage(run);
      continue;
    }
    if (run.outstanding >= syncs_max) return;
    const auto step = std::move(run.steps.front());
    run.steps.pop_front();
    if (const Status begun = step(); !begun) return abandon_checkpoint(begun.error());
  }
}

void StoreState::plan_stage(CheckpointRun& run) {
  switch (run.stage) {
    case 1:
      for (auto& done : std::exchange(run.when_synced, {})) done();
      for (PartitionLog* const log : run.logs) run.steps.emplace_back([this, log] { return write_manifest(*log); });
      break;
    case 2:
      manifests_synced(0);
      for (auto& each : run.manifests)
        run.steps.emplace_back([this, &each] { return write_manifest_copy(each, 1 - each.first); });
      run.steps.emplace_back([this] { return write_checkpoint(0); });
      break;
    default:
      manifests_synced(1);
      checkpoint_twins_.kept = checkpoint_twins_.first();
      run.steps.emplace_back([this] { return write_checkpoint(1); });
  }
}

void StoreState::sync_in_background(std::vector<port::FileId> files, std::vector<std::string> directories,
                                    std::function<bool()> removed) {
  ++checkpoint_->outstanding;
  disk_.sync(std::move(files), std::move(directories), port::Urgency::background,
             [this, alive = alive_, run = checkpoint_->id, removed = std::move(removed)](Status status) {
               if (!*alive || failed_) return;
               const bool gone = !status && status.error().code == Code::not_found && removed && removed();
               if (!status && !gone) return fail(std::move(status).error());
               if (!checkpoint_ || checkpoint_->id != run) return;  // that one was given up
               --checkpoint_->outstanding;
               continue_checkpoint();
             });
}

// Adds a step for each file that is to be synced.
Status StoreState::sync_segments(PartitionLog& log) {
  if (log.removed()) return Ok{};
  TRY(log.make_files());
  const std::vector<Offset> snapshots = log.begin_sync();
  for (const auto& segment : log.segments()) {
    if (segment.named && segment.synced >= log.disk_bytes(segment)) continue;
    checkpoint_->steps.emplace_front([this, &log, base = segment.info.base] { return sync_segment(log, base); });
  }
  for (const Offset snapshot : snapshots)
    checkpoint_->steps.emplace_front([this, &log, snapshot] { return sync_snapshot(log, snapshot); });
  if (snapshots.empty()) return Ok{};
  checkpoint_->when_synced.emplace_back([&log, newest = snapshots.back(), truncations = log.truncations()] {
    log.snapshots_synced(newest, truncations);
  });
  return Ok{};
}

Status StoreState::sync_segment(PartitionLog& log, Offset base) {
  const Segment* const segment = log.removed() ? nullptr : log.segment_at(base);
  if (segment == nullptr) return Ok{};
  auto file = log.file(*segment);
  if (!file) return std::move(file).error();
  checkpoint_->when_synced.emplace_back(
      [&log, base, version = segment->info.version, bytes = log.disk_bytes(*segment)] {
        log.segment_synced(base, version, bytes);
      });
  sync_in_background({*file}, segment->named ? std::vector<std::string>{} : directories_of(log), log.removal());
  return Ok{};
}

Status StoreState::sync_snapshot(PartitionLog& log, Offset snapshot) {
  if (log.removed()) return Ok{};
  auto file = disk_.open(log.snapshot_path(snapshot), port::OpenMode::existing);
  if (!file && file.error().code == Code::not_found && log.snapshot_gone(snapshot)) return Ok{};  // truncated
  if (!file) return std::move(file).error();
  sync_in_background({*file}, directories_of(log), log.removal());
  disk_.close(*file);
  return Ok{};
}

std::vector<std::string> StoreState::directories_of(const PartitionLog& log) {
  std::vector<std::string> out{log.path()};
  if (!log.named()) out.emplace_back(disklog::partitions_directory);
  return out;
}

// The copy that is durable must outlive the next write, also when this checkpoint is given up.
void StoreState::manifests_synced(int turn) {
  for (auto& written : checkpoint_->manifests) written.log->manifest_copy_durable(turn == 0 ? written.first : 1);
}

Status StoreState::write_manifest(PartitionLog& log) {
  if (log.removed()) return Ok{};
  if (log.manifest_dirty()) {
    checkpoint_->manifests.push_back(
        {&log, log.durable_snapshot(), log.truncations(), log.manifest_copy(), log.seal_manifest()});
    TRY(write_manifest_copy(checkpoint_->manifests.back(), checkpoint_->manifests.back().first));
  }
  if (!log.unsaved()) context.unsaved.erase(log.id());
  return Ok{};
}

Status StoreState::write_manifest_copy(const CheckpointRun::Written& manifest, int copy) {
  PartitionLog& log = *manifest.log;
  if (log.removed()) return Ok{};
  auto file = disklog::write_file(disk_, disklog::twin_path(log.path() + "/manifest", copy), manifest.bytes);
  if (!file) return std::move(file).error();
  sync_in_background({*file}, directories_of(log), log.removal());
  disk_.close(*file);
  return Ok{};
}

Status StoreState::write_checkpoint(int turn) {
  if (turn == 0) {
    disklog::Checkpoint state;
    state.epoch = context.identity.epoch;
    state.round = checkpoint_->round;
    state.generation = journal_->generation();
    state.change = context.last_change;
    state.clean = checkpoint_clean_ && !leaves_files(*this);
    for (auto& position : checkpoint_->positions) {
      Partition* const partition = find(position.partition);
      if (partition == nullptr) continue;
      if (position.manifest != 0) position.manifest = std::max(position.manifest, partition->log().manifest_sequence());
      state.partitions.push_back(position);
    }
    checkpoint_->checkpoint =
        disklog::seal(disklog::SealedKind::checkpoint, ++checkpoint_sequence_, disklog::encode(state));
  }
  const std::string path = disklog::twin_path(disklog::checkpoint_slots, checkpoint_twins_.first());
  auto file = disklog::write_file(disk_, path, checkpoint_->checkpoint);
  if (!file) return std::move(file).error();
  sync_in_background({*file}, {""});
  disk_.close(*file);
  return Ok{};
}

void StoreState::end_checkpoint() {
  journal_->release(checkpoint_->round);
  checkpoint_twins_ = {};
  std::erase_if(removed_,
                [this](const auto& each) { return each.second.round != 0 && each.second.round <= checkpoint_->round; });
  std::size_t pruned = 0;
  for (const auto& written : checkpoint_->manifests) {
    if (written.log->removed()) continue;
    written.log->snapshot_confirmed(written.snapshot, written.truncations);
    if (pruned < pruned_snapshots_max)
      pruned += written.log->prune_snapshots();
    else
      context.retain_soon.insert(written.log->id());
  }
  for (const PartitionLog* const log : checkpoint_->logs)
    if (!log->removed() && log->trim_waits()) context.retain_soon.insert(log->id());
  checkpoint_.reset();
  context.metrics.checkpoints.add();
  sweep();
  if (checkpoint_clean_) {
    closed_ = true;
    if (auto done = std::exchange(when_closed_, {})) done(Ok{});
    return;
  }
  if (std::exchange(checkpoint_again_, false) && !closing_) begin_checkpoint();
  if (std::exchange(blocked_, false)) start_round();
  advance_close();
}

// No space for it: tried again when there is. Nothing was given up: the journal still holds all.
void StoreState::abandon_checkpoint(const Error& error) {
  for (auto& written : checkpoint_->manifests)
    if (!written.log->removed()) written.log->manifest_not_written();
  for (PartitionLog* const log : checkpoint_->logs) log->not_synced();
  for (auto& [id, removal] : removed_) removal.asked = false;
  checkpoint_.reset();
  checkpoint_again_ = false;
  sweep();
  trouble(error);
  if (closing_ && when_closed_) std::exchange(when_closed_, {})(error);
}

void StoreState::close(std::function<void(Status)> done) {
  ASSERT(!closing_);
  closing_ = true;
  stop_compacting();
  when_closed_ = std::move(done);
  if (failed_) return std::exchange(when_closed_, {})(Error{Code::io, "close: the disk has failed"});
  start_round();
  advance_close();
}

// Once all is durable: snapshots and indexes beside the segments, and a checkpoint that says that nothing follows.
void StoreState::advance_close() {
  if (!closing_ || closed_ || failed_ || round_ || checkpoint_) return;
  if (!context.dirty.empty() || !context.pending_meta.empty()) {
    start_round();  // a compaction may have ended meanwhile
    if (!context.full || round_ || checkpoint_) return;
    if (auto done = std::exchange(when_closed_, {}))
      done(Error{Code::full, "close: the disk is full, so uncommitted data is lost"});
    return;
  }
  for (auto& [id, partition] : partitions) {
    PartitionLog& log = partition->log();
    if (!log.touched() || !log.damage().empty()) continue;
    if (!context.has_room(0)) break;  // These files only speed up the next start.
    if (auto written = log.write_ending(); !written) LOG(warning, "{}: {}", log.path(), written.error().what);
  }
  begin_checkpoint(true);
}

}  // namespace edgelog::broker
