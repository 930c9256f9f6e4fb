// Start of the store: checkpoint, journal, every partition, and a new beginning of all three.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cloud-broker/log/sealed.h"
#include "cloud-broker/partition/recover_partition.h"
#include "cloud-broker/partition/store_state.h"
#include "common/base/assert.h"
#include "common/base/log.h"

namespace edgelog::broker {

namespace {
// Whether other brokers vote in it. A broker that runs alone would overrule them.
bool shared_with_others(const Partition& partition, NodeId self) {
  if (!partition.damage().empty()) return false;  // it is not served
  if (partition.vote() == observer) return true;
  if (partition.epochs().empty()) return partition.term().value() >= 0;
  return std::ranges::any_of(partition.epochs().back().voters, [self](NodeId voter) { return voter != self; });
}

bool is_cut(const disklog::MetaEntry& change) {
  const auto kind = static_cast<disklog::MetaKind>(change.kind);
  return kind == disklog::MetaKind::truncated || kind == disklog::MetaKind::restarted;
}

// S14. The last round may be in the page cache only, even marked clean by a sync that failed, so it is written again.
Status make_cuts_durable(port::Disk& disk, const disklog::FoundRound& last) {
  if (std::ranges::none_of(last.contents.meta, is_cut)) return Ok{};
  Buffer frame(disklog::frame_head_bytes + disklog::encode(last.contents).size());
  ASSERT(frame.size() <= last.payload_at);
  const std::uint64_t at = last.payload_at - frame.size();
  const std::string path = disklog::journal_path(last.slot);
  const auto file = disk.open(path, port::OpenMode::existing);
  if (!file) return file.error();
  const auto write_again = [&]() -> Status {
    const auto got = disk.read(*file, at, frame);
    if (!got) return got.error();
    if (*got != frame.size()) return Error{Code::io, path + ": ends while it is read"};
    const Bytes bytes = frame;
    TRY(disk.write(*file, at, {&bytes, 1}));
    return disk.sync_now(*file);
  };
  Status durable = write_again();
  disk.close(*file);
  return durable;
}

constexpr const char* member_runs_alone =
    "this data directory belongs to a member of a cluster, but `cluster` is not set. Set it as on the other brokers. "
    "If their data is lost for good, run `edgelog-broker recover`";
}  // namespace

Result<disklog::Checkpoint> StoreState::read_checkpoint() {
  disklog::Checkpoint out;
  auto sealed = disklog::read_twins(disk_, disklog::SealedKind::checkpoint, disklog::checkpoint_slots);
  if (sealed && disklog::decode(sealed->payload, sealed->format, out)) {
    checkpoint_sequence_ = sealed->sequence;
    checkpoint_twice_ = sealed->twice;
    checkpoint_twins_ = {sealed->copy, false};
    return out;
  }
  if (!sealed && sealed.error().code != Code::not_found && sealed.error().code != Code::corrupt)
    return std::move(sealed).error();
  if (sealed || sealed.error().code == Code::corrupt)
    LOG(warning, "no checkpoint can be read; replaying the whole journal");
  no_checkpoint_ = true;
  return disklog::Checkpoint{};
}

Status StoreState::recover() {
  TRY(disk_.make_directory(disklog::partitions_directory));
  TRY(disk_.make_directory(disklog::journal_directory));
  // Names that the last process made may be in the page cache only; from here on they are relied upon.
  for (const auto directory : {std::string_view(), disklog::journal_directory, disklog::partitions_directory})
    TRY(disk_.sync_directory(directory));
  auto from = read_checkpoint();
  if (!from) return std::move(from).error();
  Result<disklog::JournalFound> found = disklog::JournalFound{};
  if (!from->clean) {
    const auto after = no_checkpoint_ ? std::nullopt : std::optional(from->round);
    found = disklog::find_rounds(disk_, context.identity.directory, after);
  }
  if (!found) return std::move(found).error();
  if (!found->rounds.empty() && !context.config.inspect) TRY(make_cuts_durable(disk_, found->rounds.back()));
  context.last_change = from->change;
  context.identity.epoch = LeaderEpoch{std::max(from->epoch.value(), found->last_epoch.value()) + 1};
  Unsynced unsynced;
  TRY(recover_partitions(*from, *found, unsynced));
  if (context.config.inspect) return Ok{};
  for (auto& [id, partition] : partitions) {
    if (!context.config.replicated && shared_with_others(*partition, context.identity.node))
      return Error{Code::invalid, member_runs_alone};
    const LeaderEpoch latest = std::max(partition->log().term(), partition->log().position().epoch);
    if (latest >= context.identity.epoch) context.identity.epoch = LeaderEpoch{latest.value() + 1};
  }
  const std::optional<StartRecord> started = notice_restore();
  const std::uint64_t round = std::max(from->round, found->last_round) + 1;
  const std::uint64_t generation = std::max(from->generation, found->last_generation);
  journal_ = std::make_unique<disklog::Journal>(
      disk_,
      disklog::JournalPlace{context.config.journal_file_bytes, context.config.journal_files, context.identity.directory,
                            context.identity.epoch},
      round, generation);
  durable_round_ = round;
  context.metrics.partitions.set(static_cast<std::int64_t>(partitions.size()));
  TRY(write_recovered(std::move(unsynced)));
  // After the checkpoint, so that a crash in between repeats the leap. A full disk must not prevent the start.
  if (const Status noted = started ? write_start_record(disk_, *started) : Ok{}; !noted) {
    if (noted.error().code != Code::full) return noted;
    LOG(warning, "this start cannot be recorded: {}", noted.error().what);
  }
  // Only now: what let them go may have been in the page cache only.
  const auto doomed = std::exchange(context.doomed, {});
  remove_doomed(doomed);
  // One of the same id may be made at once, and must not find the files of the other after a power cut.
  const bool directories =
      std::any_of(doomed.begin(), doomed.end(), [](const auto& path) { return path.ends_with('/'); });
  return directories ? disk_.sync_directory(disklog::partitions_directory) : Status{Ok{}};
}

namespace {

// What a truncation cut off was durable, and is so no more.
void clip(Evidence& about, const disklog::Truncated& cut) {
  std::erase_if(about.pieces, [&](const JournalPiece& piece) { return piece.entry->base >= cut.to; });
  for (JournalPiece& piece : about.pieces) piece.end = std::min(piece.end, cut.to);
  if (!about.checkpoint) return;
  disklog::FlushedPosition& from = *about.checkpoint;
  std::erase_if(from.markers, [&](const auto& marker) { return marker.epoch > cut.epoch || marker.start > cut.to; });
  if (from.end <= cut.to) return;
  from.end = from.segment = cut.to;
  from.version = cut.version;
  from.position = 0;
  from.first_append_ms = from.last_append_ms = -1;
  about.clipped = true;
}

// What was there before a new beginning says nothing of what followed.
void begin_again(Evidence& about, const disklog::Restarted& change) {
  about.pieces.clear();
  if (!about.checkpoint) return;
  disklog::FlushedPosition& from = *about.checkpoint;
  from.markers.clear();
  from.manifest = 1;
  from.end = from.segment = from.committed = change.base;
  from.version = change.version;
  from.position = 0;
  from.first_append_ms = from.last_append_ms = -1;
  about.clipped = true;
}

// Of an id that was removed and made again only what follows the removal counts.
void take_change(Evidence& about, const disklog::MetaEntry& change) {
  const auto kind = static_cast<disklog::MetaKind>(change.kind);
  if (kind == disklog::MetaKind::truncated) clip(about, disklog::unpack<disklog::Truncated>(change));
  if (kind == disklog::MetaKind::restarted) begin_again(about, disklog::unpack<disklog::Restarted>(change));
  if (kind != disklog::MetaKind::removed) return about.changes.push_back(&change);
  about.removed = true;
  about.changes.clear();
  about.pieces.clear();
}

}  // namespace

Status StoreState::recover_partitions(const disklog::Checkpoint& from, const disklog::JournalFound& found,
                                      Unsynced& unsynced) {
  std::map<PartitionId, Evidence> evidence;
  for (const auto& position : from.partitions) evidence[position.partition].checkpoint = position;
  for (const auto& round : found.rounds) {
    for (const auto& change : round.contents.meta) {
      context.last_change = std::max(context.last_change, change.number);
      take_change(evidence[change.partition], change);
    }
    std::uint64_t at = round.payload_at;
    for (const auto& entry : round.contents.data) {
      evidence[entry.partition].pieces.push_back({&round, &entry, at, entry.end});
      if (!entry.direct) at += entry.bytes;
    }
  }
  auto names = disk_.list(disklog::partitions_directory);
  if (!names) return std::move(names).error();
  for (const auto& name : *names) {
    if (const auto id = disklog::parse_partition_name(name)) evidence[*id];
  }
  const std::uint64_t missing = found.missing.empty() ? 0 : found.missing.back();
  if (missing != 0) LOG(error, "round {} of the journal cannot be read, but later ones can: damage", missing);
  for (auto& [id, about] : evidence) {
    about.clean = from.clean && found.rounds.empty();
    about.checkpoint_twice = checkpoint_twice_;
    about.last_round = found.rounds.empty() ? 0 : found.rounds.back().round;
    about.last_missing = missing;
    const bool removed = about.removed && about.changes.empty() && about.pieces.empty();
    const std::string path = disklog::partition_path(id);
    // Its creation was never durable, so neither was anything in it; or its removal was. Its files may be there.
    const bool made = PartitionRecovery::creation(about) != nullptr;
    const bool untold = !about.checkpoint && !about.removed && !made && missing == 0 && !no_checkpoint_;
    if (removed || untold) {
      context.doomed.push_back(path + "/");
      continue;
    }
    // Made again before a checkpoint had left the earlier one behind.
    about.mixed = about.removed && (about.checkpoint || !made);
    if (about.mixed) about.checkpoint.reset();
    auto log = std::make_unique<PartitionLog>(context, id);
    TRY(PartitionRecovery(context, *log, about, unsynced).run());
    log->start_flushed(log->log_start());
    partitions[id] = std::make_unique<Partition>(std::move(log));
  }
  return Ok{};
}

// Each manifest that changed, one copy of all of them durable before the other is touched, and what they tell of before
// both.
Status StoreState::write_manifests(Unsynced unsynced) {
  struct Changed {
    PartitionLog* log;
    std::string path;
    Buffer bytes;
  };
  std::vector<Changed> changed;
  for (auto& [id, partition] : partitions) {
    PartitionLog& log = partition->log();
    if (!log.manifest_dirty()) continue;
    const auto& [at, path, bytes] = changed.emplace_back(&log, log.path() + "/manifest", log.seal_manifest());
    if (log.manifest_twins().sure) continue;
    TRY(disklog::write_kept_again(disk_, path, log.manifest_twins()));
    unsynced.files.push_back(disklog::twin_path(path, log.manifest_twins().kept));
  }
  TRY(disk_.sync_now(unsynced.files, unsynced.directories));
  for (const bool last : {false, true}) {
    unsynced = {};
    for (const auto& [log, path, bytes] : changed) {
      const int twin = last ? log->manifest_twins().kept : log->manifest_twins().first();
      TRY(disklog::write_twin(disk_, path, twin, bytes));
      unsynced.files.push_back(disklog::twin_path(path, twin));
      if (last) unsynced.directories.push_back(log->path());
    }
    TRY(disk_.sync_now(unsynced.files, unsynced.directories));
  }
  for (const auto& each : changed) each.log->manifest_durable();
  return Ok{};
}

// From here on nothing of the old journal is needed: the manifests that changed, then the checkpoint, all waited for.
Status StoreState::write_recovered(Unsynced unsynced) {
  for (auto& [id, partition] : partitions) {
    if (context.config.replicated || !partition->damage().empty()) continue;
    partition->log().begin_epoch(context.identity.epoch, {context.identity.node});
    partition->log().marker_flushed(context.identity.epoch);
  }
  context.pending_meta.clear();  // the checkpoint has the markers
  TRY(write_manifests(std::move(unsynced)));
  disklog::Checkpoint state;
  state.epoch = context.identity.epoch;
  state.round = durable_round_;
  state.generation = journal_->generation();
  state.change = context.last_change;
  for (auto& [id, partition] : partitions) state.partitions.push_back(partition->log().saved_position());
  context.unsaved.clear();
  TRY(disk_.sync_directory(disklog::partitions_directory));
  const Buffer bytes = disklog::seal(disklog::SealedKind::checkpoint, ++checkpoint_sequence_, disklog::encode(state));
  TRY(disklog::write_twins(disk_, disklog::checkpoint_slots, checkpoint_twins_, bytes));
  return disk_.sync_directory("");
}

}  // namespace edgelog::broker
