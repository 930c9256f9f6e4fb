#include "cloud-broker/partition/recover_partition.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cloud-broker/log/sealed.h"
#include "cloud-broker/log/site_index_name.h"
#include "common/base/assert.h"
#include "common/base/log.h"
#include "common/record/crc32c.h"

namespace edgelog::broker {

using disklog::MetaKind;

const disklog::MetaEntry* PartitionRecovery::creation(const Evidence& evidence) {
  const auto at = std::find_if(evidence.changes.begin(), evidence.changes.end(), [](const auto* change) {
    return change->kind == static_cast<std::int8_t>(MetaKind::created);
  });
  return at == evidence.changes.end() ? nullptr : *at;
}

const disklog::MetaEntry* PartitionRecovery::new_beginning() const {
  const auto& changes = evidence_.changes;
  const auto at = std::find_if(changes.rbegin(), changes.rend(), [](const auto* change) {
    return change->kind == static_cast<std::int8_t>(MetaKind::restarted);
  });
  return at == changes.rend() ? nullptr : *at;
}

bool PartitionRecovery::began_bare() const {
  return evidence_.checkpoint ? evidence_.checkpoint->manifest == 0 : creation(evidence_) != nullptr;
}

// Nothing was ever written to it.
Result<bool> PartitionRecovery::is_bare() const {
  const bool only_epochs = std::all_of(evidence_.changes.begin(), evidence_.changes.end(), [](const auto* change) {
    const auto kind = static_cast<MetaKind>(change->kind);
    return kind == MetaKind::created || kind == MetaKind::marker || kind == MetaKind::vote;
  });
  if (!began_bare() || manifest_read_ || !only_epochs || !evidence_.pieces.empty() || evidence_.last_missing != 0)
    return false;
  const auto names = context_.disk.list(log_.path());
  if (!names && names.error().code != Code::not_found) return names.error();
  return !names;
}

void PartitionRecovery::keep_bare() {
  log_.bare_ = true;
  log_.manifest_dirty_ = log_.segments_dirty_ = false;
  log_.active().index = std::make_unique<disklog::SegmentIndex>(log_.active().info.base);
  log_.flushed_epoch_ = log_.last_epoch();
}

Status PartitionRecovery::run() {
  log_.manifest_dirty_ = log_.segments_dirty_ = true;
  TRY(load_manifest());
  const auto bare = log_.why_damaged_.empty() ? is_bare() : Result<bool>(false);
  if (!bare) return bare.error();
  if (*bare) {
    keep_bare();
    return Ok{};
  }
  before_ = log_.manifest();
  if (log_.why_damaged_.empty() && trusted()) return trust();
  if (log_.why_damaged_.empty()) TRY(check_files());
  if (log_.why_damaged_.empty()) TRY(redo());
  if (log_.why_damaged_.empty()) TRY(load_producers());
  if (log_.why_damaged_.empty()) TRY(walk_segments());
  return settle();
}

// ---- manifest and changes

namespace {
// The manifest may still have epochs that nothing was written in, and that PartitionLog::begin_epoch() had dropped.
void drop_empty_epochs(std::vector<disklog::EpochStart>& epochs) {
  for (std::size_t i = epochs.size(); i-- > 1;) {
    const auto &epoch = epochs[i], &before = epochs[i - 1];
    if (before.start == epoch.start && before.voters == epoch.voters && epoch.voters.size() == 1)
      epochs.erase(epochs.begin() + static_cast<std::ptrdiff_t>(i - 1));
  }
}
}  // namespace

Status PartitionRecovery::load_manifest() {
  auto sealed = disklog::read_twins(context_.disk, disklog::SealedKind::manifest, log_.path() + "/manifest");
  std::uint64_t applied = 0;
  disklog::Manifest manifest;
  const bool readable =
      sealed && disklog::decode(sealed->payload, sealed->format, manifest) && manifest.partition == log_.id_;
  const auto* const anew = new_beginning();
  if (!sealed && sealed.error().code != Code::corrupt && sealed.error().code != Code::not_found) {
    return std::move(sealed).error();
  } else if (anew != nullptr && (!readable || manifest.applied < anew->number)) {
    applied = anew->number;
    if (sealed) {
      log_.manifest_sequence_ = sealed->sequence;
      log_.manifest_twins_ = {sealed->copy, false};
    }
    log_.forget_all(disklog::unpack<disklog::Restarted>(*anew));
  } else if (readable) {
    manifest_read_ = true;
    applied = manifest.applied;
    log_.manifest_sequence_ = sealed->sequence;
    std::string damage = std::exchange(manifest.damage, {});
    // One copy may be in the page cache only, even where both say the same: the sync of the second may have failed, and
    // that only a checkpoint rules out whose second copy was begun.
    const bool sure = sealed->twice && evidence_.checkpoint && evidence_.checkpoint_twice &&
                      sealed->sequence <= evidence_.checkpoint->manifest;
    log_.manifest_twins_ = {sealed->copy, sure};
    if (sure) damage_told_ = damage;
    log_.restore(std::move(manifest));
    if (!damage.empty()) log_.damage(std::move(damage));
    // The last start kept what no journal told of. That its age is unknown only its checkpoint says.
    if (const auto& from = evidence_.checkpoint; from && from->last_append_ms < 0) {
      Segment* const kept = log_.find_segment(from->segment);
      if (kept != nullptr && kept->info.version == from->version) kept->info.last_append_ms = -1;
    }
    if (evidence_.checkpoint && sealed->sequence < evidence_.checkpoint->manifest)
      log_.damage(fmt::format("manifest {} is older than the checkpoint's {}", sealed->sequence,
                              evidence_.checkpoint->manifest));
    if (const auto* made = creation(evidence_); made != nullptr && applied < made->number)
      log_.damage("its manifest is of an earlier partition of this id");
    log_.manifest_dirty_ = !sure;
  } else {
    // Nothing readable: well if no manifest was needed yet.
    if (!began_bare()) {
      log_.damage("manifest: " + (sealed ? std::string("malformed") : sealed.error().what));
      log_.segments_.clear();
      return Ok{};
    }
    log_.begin_log(Offset{0});
  }
  apply_changes(applied);
  if (log_.segments_.empty()) log_.damage("no segments are known");
  if (evidence_.mixed)
    log_.damage("an earlier partition of this id was removed, and the checkpoint or the manifest may be of that one");
  return Ok{};
}

// What the manifest does not tell: `applied` is the last change that it has.
void PartitionRecovery::apply_changes(std::uint64_t applied) {
  if (const auto& from = evidence_.checkpoint) {
    log_.term_ = from->term;
    log_.vote_ = from->vote;
    log_.vote_floor_ = from->floor;
  }
  for (const auto* change : evidence_.changes) {
    context_.last_change = std::max(context_.last_change, change->number);
    if (change->number > applied) apply(*change);
    apply_term(*change);  // not in the manifest
  }
  context_.last_change = std::max(context_.last_change, applied);
  for (const auto& marker : evidence_.checkpoint ? evidence_.checkpoint->markers : std::vector<disklog::EpochStart>{}) {
    const auto after = std::find_if(log_.epochs_.begin(), log_.epochs_.end(),
                                    [&](const auto& each) { return each.epoch >= marker.epoch; });
    if (after == log_.epochs_.end() || after->epoch != marker.epoch) log_.epochs_.insert(after, marker);
  }
  drop_empty_epochs(log_.epochs_);
  log_.term_ = std::max(log_.term_, log_.last_epoch());
}

void PartitionRecovery::apply(const disklog::MetaEntry& change) {
  using disklog::unpack;
  const auto kind = static_cast<MetaKind>(change.kind);
  if (kind == MetaKind::vote) return;
  log_.manifest_dirty_ = true;
  switch (kind) {
    case MetaKind::created:
      if (log_.segments_.empty()) log_.begin_log(unpack<disklog::Created>(change).base);
      break;
    case MetaKind::removed:
    case MetaKind::restarted:
    case MetaKind::vote: break;
    case MetaKind::rolled: apply_rolled(unpack<disklog::Rolled>(change)); break;
    case MetaKind::log_start:
      log_.log_start_ = std::max(log_.log_start_, unpack<disklog::LogStart>(change).offset);
      break;
    case MetaKind::trimmed:
      while (log_.segments_.size() > 1 && log_.segments_[1].info.base <= unpack<disklog::Trimmed>(change).through)
        log_.segments_.erase(log_.segments_.begin());
      while (log_.epochs_.size() > 1 &&
             log_.epochs_[1].start < std::min(log_.segments_.front().info.base, log_.log_start_))
        log_.epochs_.erase(log_.epochs_.begin());
      break;
    case MetaKind::replaced: apply_replaced(unpack<disklog::Replaced>(change)); break;
    case MetaKind::horizon: {
      const auto horizon = unpack<disklog::Horizon>(change);
      log_.horizons_.push_back({horizon.at, horizon.producers, horizon.before, horizon.epoch});
      break;
    }
    case MetaKind::mark: {
      const auto mark = unpack<disklog::Mark>(change);
      log_.marks_.push_back({mark.offset, mark.ms});
      break;
    }
    case MetaKind::marker: {
      auto marker = unpack<disklog::MarkerChange>(change);
      if (marker.epoch > log_.last_epoch())
        log_.epochs_.push_back({marker.epoch, marker.start, std::move(marker.voters)});
      break;
    }
    case MetaKind::truncated: {
      const auto cut = unpack<disklog::Truncated>(change);
      // What came after the manifest is younger than that says. Retention takes it for new.
      Segment* const closed = log_.find_segment(cut.closed);
      if (closed != nullptr && cut.closed_bytes > closed->info.size) closed->info.last_append_ms = -1;
      log_.forget_after(cut);
      break;
    }
    case MetaKind::holes:
      if (Segment* const segment = log_.find_segment(unpack<disklog::Holes>(change).segment))
        segment->info.holes = true;
      break;
  }
}

void PartitionRecovery::apply_term(const disklog::MetaEntry& change) {
  const auto kind = static_cast<MetaKind>(change.kind);
  if (kind == MetaKind::marker) {
    const LeaderEpoch epoch = disklog::unpack<disklog::MarkerChange>(change).epoch;
    if (epoch > log_.term_ && log_.vote_ != observer) log_.vote_ = NodeId{-1};
    log_.term_ = std::max(log_.term_, epoch);
  } else if (kind == MetaKind::vote) {
    const auto told = disklog::unpack<disklog::Vote>(change);
    if (told.epoch < log_.term_) return;
    if (told.epoch > log_.term_ || told.candidate != NodeId{-1}) log_.vote_ = told.candidate;
    log_.vote_floor_ = told.floor;
    log_.term_ = told.epoch;
  }
}

void PartitionRecovery::apply_rolled(const disklog::Rolled& change) {
  if (log_.segments_.empty() || log_.active().info.base >= change.base) return;
  auto& closed = log_.active().info;
  closed.end = change.base;
  closed.size = change.closed_bytes;
  closed.last_append_ms = change.closed_append_ms;
  Segment next;
  next.info.base = next.info.end = change.base;
  next.info.version = change.version;
  next.info.last_append_ms = change.closed_append_ms;
  next.key = context_.files.new_key();
  log_.segments_.push_back(std::move(next));
  log_.next_version_ = std::max(log_.next_version_, change.version + 1);
}

void PartitionRecovery::apply_replaced(const disklog::Replaced& change) {
  const Offset base = change.base, end = change.end;
  disklog::SegmentInfo info;
  info.base = base;
  info.end = end;
  info.version = change.version;
  info.size = change.bytes;
  info.compacted = true;
  // A segment that begins inside another one was split off from it.
  const auto head =
      std::ranges::find_if(log_.segments_, [&](const Segment& s) { return s.info.base < base && s.info.end == end; });
  if (head != log_.segments_.end()) {
    Segment tail{head->info};
    tail.info.base = base;
    split_off(head->info, info);
    log_.segments_.insert(std::next(head), std::move(tail));
  }
  auto first =
      std::find_if(log_.segments_.begin(), log_.segments_.end(), [&](const Segment& s) { return s.info.base >= base; });
  auto last = first;
  bool age_known = true;  // in memory it was: retention had set what a start did not know
  for (; last != log_.segments_.end() && last->info.base < end; ++last) {
    age_known &= last->info.last_append_ms >= 0 || last->info.size == 0;
    info.max_timestamp = std::max(info.max_timestamp, last->info.max_timestamp);
    info.first_append_ms = info.first_append_ms < 0 ? last->info.first_append_ms : info.first_append_ms;
    info.last_append_ms = std::max(info.last_append_ms, last->info.last_append_ms);
  }
  if (!age_known) info.last_append_ms = -1;
  if (first == last) return;
  Segment made;
  made.info = info;
  made.key = context_.files.new_key();
  made.named = true;  // it was synced, name and all, before the change was written down
  *first = std::move(made);
  log_.segments_.erase(std::next(first), last);
  log_.next_version_ = std::max(log_.next_version_, info.version + 1);
}

// ---- files

bool PartitionRecovery::vouched(const Segment& segment) const {
  const auto& from = evidence_.checkpoint;
  return segment.info.compacted || (from && (segment.info.end <= from->end && segment.info.base < from->segment));
}

// How many of its bytes the checkpoint covers, where that is not all.
std::uint64_t PartitionRecovery::covered(const Segment& segment) const {
  const auto& from = evidence_.checkpoint;
  return from && from->segment == segment.info.base && from->version == segment.info.version ? from->position : 0;
}

// Every segment that was durable has its file; files that no segment has are left over from a crash. They go when this
// start is durable: the round that let them go may be in the page cache only.
Status PartitionRecovery::check_files() {
  auto names = context_.disk.list(log_.path());
  if (!names) {
    if (names.error().code != Code::not_found) return std::move(names).error();
    // A partition that was bare gets its directory with the new beginning, and no sync has covered that yet.
    if (!began_bare() && new_beginning() == nullptr) {
      log_.damage("its directory is missing");
      return Ok{};
    }
    TRY(context_.disk.make_directory(log_.path()));
    names = std::vector<std::string>{};
  }
  std::set<std::string> wanted{"manifest.0", "manifest.1"};
  for (const auto& segment : log_.segments_) {
    const std::string name = disklog::segment_name(segment.info.base, segment.info.version);
    if (vouched(segment) && !std::binary_search(names->begin(), names->end(), name)) {
      log_.damage("segment " + name + " is missing");
      return Ok{};
    }
    wanted.insert(name);
    wanted.insert(disklog::site_index_name(segment.info));  // It is held against the segment when it is loaded.
    const std::string index = disklog::index_name(segment.info.base, segment.info.version);
    wanted.insert(index);
    // Of an earlier life, which may have had as many bytes and other batches. It is no evidence, and must not come back
    // once a checkpoint vouches for the segment.
    if (vouched(segment) || !std::binary_search(names->begin(), names->end(), index)) continue;
    TRY(context_.disk.remove(log_.path() + "/" + index));
    names_changed_ = true;
  }
  for (const Offset snapshot : log_.snapshots_) wanted.insert(disklog::snapshot_name(snapshot));
  if (evidence_.last_missing != 0) return Ok{};  // what seems left over may be all that is left
  for (const auto& name : *names) {
    if (!wanted.contains(name)) context_.doomed.push_back(log_.path() + "/" + name);
  }
  return Ok{};
}

// ---- the journal's batches go into the segments once more

Status PartitionRecovery::redo() {
  durable_ = log_.segments_.front().info.base;
  if (evidence_.checkpoint) durable_ = std::max(durable_, evidence_.checkpoint->end);
  for (const auto& piece : evidence_.pieces) {
    TRY(redo_piece(piece));
    if (!log_.why_damaged_.empty()) return Ok{};
  }
  return Ok{};
}

// Nothing for a piece of the last round that is torn, in the journal or, if it is direct, perhaps in its segment.
Result<std::optional<Buffer>> PartitionRecovery::payload(const JournalPiece& piece) {
  const auto& entry = *piece.entry;
  if (entry.direct) return std::optional<Buffer>();
  auto from = context_.disk.open(disklog::journal_path(piece.round->slot), port::OpenMode::existing);
  if (!from) return std::move(from).error();
  Buffer bytes(entry.bytes);
  auto got = context_.disk.read(*from, piece.payload_at, bytes);
  context_.disk.close(*from);
  if (!got) return std::move(got).error();
  const bool whole = *got == bytes.size() && record::crc32c(bytes) == entry.crc;
  return whole ? std::optional(std::move(bytes)) : std::nullopt;
}

// Trimmed or compacted later on: then what took its place is durable.
bool PartitionRecovery::superseded(const JournalPiece& piece) const {
  if (log_.segments_.empty()) return false;
  if (piece.end <= log_.segments_.front().info.base) return true;
  return std::any_of(log_.segments_.begin(), log_.segments_.end(), [&](const Segment& s) {
    return s.info.base <= piece.entry->segment && piece.end <= s.info.end && s.info.compacted;
  });
}

Status PartitionRecovery::redo_piece(const JournalPiece& piece) {
  const auto& entry = *piece.entry;
  const bool last = piece.round->round == evidence_.last_round;
  if (torn_) return Ok{};  // more of the same round: nobody was told of it either
  auto bytes = payload(piece);
  if (!bytes) return std::move(bytes).error();
  torn_ = last && !entry.direct && !*bytes;
  if (torn_) return Ok{};
  Segment* const segment = log_.find_segment(entry.segment);
  if (segment == nullptr || segment->info.version != entry.version) {
    // Or cut off by a start that died before its checkpoint, since of that segment's first round, the last one, not
    // all was there.
    const bool cut_off = last && entry.direct;
    if (!superseded(piece) && !cut_off)
      log_.damage(fmt::format("the journal tells of segment {} which is not known", entry.segment.value()));
    return Ok{};
  }
  segment->info.last_append_ms = std::max(segment->info.last_append_ms, entry.append_ms);
  if (segment->info.first_append_ms < 0) segment->info.first_append_ms = entry.append_ms;
  if (!last || *bytes) durable_ = std::max(durable_, piece.end);  // a round's sync ends before the next one begins
  if (!*bytes) return Ok{};  // direct; or damage, unless the segment has it: the walk will tell
  auto to = log_.file(*segment, port::OpenMode::existing_or_new);
  if (!to) return std::move(to).error();
  const Bytes all = **bytes;
  TRY(context_.disk.write(*to, entry.position, {&all, 1}));
  names_changed_ = true;  // the file may be new
  return Ok{};
}

// ---- producers

Status PartitionRecovery::load_producers() {
  // Those of batches that may be cut are no good.
  if (std::erase_if(log_.snapshots_, [&](Offset snapshot) { return snapshot > durable_; }) > 0)
    log_.manifest_dirty_ = true;
  log_.load_snapshot();
  return Ok{};
}

// ---- the walk

namespace {
// No checksum covers a batch's epoch. An epoch that only a batch names has no voters, so a replica that believed a
// flipped bit would elect itself. Only data from before the markers may begin an epoch in that way.
bool invents_epoch(const std::vector<disklog::EpochStart>& epochs, const record::BatchHeader& header) {
  return !epochs.empty() && !epochs.back().voters.empty() && header.leader_epoch > epochs.back().epoch;
}
}  // namespace

Status PartitionRecovery::walk_segments() {
  const Offset snapshot = log_.newest_snapshot();
  Offset from = log_.segments_.front().info.base;
  if (evidence_.checkpoint)
    from = std::max(from, std::min(evidence_.checkpoint->end, snapshot.value() < 0 ? from : snapshot));
  std::size_t first = 0;
  while (first + 1 < log_.segments_.size() && log_.segments_[first + 1].info.base <= from) ++first;
  // What lies before is closed, vouched for, and its producers are in the snapshot.
  log_.end_ = log_.segments_[first].info.base;
  for (std::size_t i = 0; i < first; ++i) log_.segments_[i].synced = log_.segments_[i].info.size;
  for (std::size_t number = first; number < log_.segments_.size() && !ended_; ++number) {
    TRY(walk_segment(number));
    if (!log_.why_damaged_.empty()) return Ok{};
  }
  if (log_.end_ < durable_) {
    log_.damage(fmt::format("the log ends at {}, but {} was durable", log_.end_.value(), durable_.value()));
    return Ok{};
  }
  if (tail_) TRY(keep_tail());
  // A manifest may tell of batches that did not come to be. It must not tell of them once others stand there.
  std::size_t untrue = std::erase_if(log_.epochs_, [&](const auto& epoch) { return epoch.start > log_.end_; });
  untrue += std::erase_if(log_.marks_, [&](const auto& mark) { return mark.offset > log_.end_; });
  for (auto& horizon : log_.horizons_) {
    const auto told = horizon;
    horizon.at = std::min(horizon.at, log_.end_);
    horizon.before = std::min(horizon.before, horizon.at);  // who appends there from now on is not meant
    if (!(horizon == told)) ++untrue;
  }
  if (untrue > 0) log_.manifest_dirty_ = true;
  log_.apply_horizons(log_.end_);
  return Ok{};
}

// A batch that reached its segment while the marker of its epoch did not reach the journal. Nobody was told of it, and
// who votes in that epoch is not known. Data of older versions has no markers, but the journal tells of it.
bool PartitionRecovery::lacks_marker(const record::BatchHeader& header) const {
  const Offset at = header.base_offset;
  if (header.leader_epoch <= log_.epoch_at(at) || (!evidence_.checkpoint && creation(evidence_) == nullptr))
    return false;
  return std::none_of(evidence_.pieces.begin(), evidence_.pieces.end(),
                      [at](const JournalPiece& piece) { return piece.entry->base <= at && at < piece.end; });
}

Status PartitionRecovery::walk_segment(std::size_t number) {
  Segment& segment = log_.segments_[number];
  const bool active = number + 1 == log_.segments_.size();
  const disklog::SegmentInfo told = segment.info;
  auto file = log_.file(segment, port::OpenMode::existing_or_new);
  if (!file) return std::move(file).error();
  auto size = context_.disk.size(*file);
  if (!size) return std::move(size).error();
  const auto& from = evidence_.checkpoint;
  std::uint64_t check_from = vouched(segment) ? UINT64_MAX : 0;
  if (from && from->segment == told.base && from->version == told.version) {  // covered in part
    check_from = from->position;
    segment.info.first_append_ms = from->first_append_ms;
    segment.info.last_append_ms = std::max(segment.info.last_append_ms, from->last_append_ms);
    segment.synced = from->position;
    segment.named = !evidence_.clipped && from->manifest > 0;
    log_.named_ = true;
  } else if (vouched(segment)) {
    segment.synced = told.size;
  } else {
    segment.named = false;
  }
  segment.index = std::make_unique<disklog::SegmentIndex>(told.base);
  segment.info.size = 0;
  segment.info.max_timestamp = -1;  // a manifest may tell of batches that did not come to be
  segment.info.end = told.base;
  log_.end_ = told.base;
  const Offset snapshot = log_.newest_snapshot();
  const std::uint64_t to = active ? *size : std::min(*size, told.size);
  // What the producers are made of is checked too: a flipped bit must not pass for another producer's sequence.
  const disklog::WalkPlan plan{0, to, told.base, told.jumps(), check_from, snapshot};
  const bool in_part = covered(segment) > 0;
  const std::uint64_t unchecked_to = in_part ? covered(segment) : told.size;
  const Offset unchecked_end = in_part ? from->end : told.end;
  auto walked = disklog::walk(
      context_.disk, *file, plan, [&](const record::BatchHeader& header, std::uint64_t position, Bytes control) {
        // Not checked, so a flipped bit may tell of more than there is: of offsets that others have, or of their bytes.
        if (position < check_from &&
            (header.next_offset() > unchecked_end || position + header.total_bytes() > unchecked_to))
          return false;
        if (position < check_from && invents_epoch(log_.epochs_, header)) return false;
        // A file made anew under a name that an earlier life used may come back with what that life wrote.
        if (position >= check_from && header.leader_epoch < log_.epoch_at(header.base_offset)) return false;
        if (position >= check_from && lacks_marker(header)) return false;
        if (!tail_ && header.next_offset() > durable_) tail_ = {number, position};
        log_.apply_horizons(header.base_offset);
        log_.note_batch(segment, header, position);
        if (header.base_offset >= snapshot) log_.apply_producer(header, control);
        if (position >= check_from) context_.metrics.recovered_batches.add();
        return true;
      });
  if (!walked) return std::move(walked).error();
  if (told.compacted && walked->stop == disklog::WalkStop::end)
    segment.info.end = log_.end_ = told.end;  // its last records may be gone
  const bool whole = walked->stop == disklog::WalkStop::end &&
                     (active || (segment.info.end == told.end && walked->position == told.size));
  if (whole) return Ok{};
  return end_here(number, *walked, *size);
}

// The log does not go on as it should. Past what was durable that is the trace of a crash, and cut; below it is damage.
Status PartitionRecovery::end_here(std::size_t number, const disklog::WalkResult& at, std::uint64_t file_size) {
  Segment& segment = log_.segments_[number];
  const std::string why = at.stop == disklog::WalkStop::bad      ? at.why
                          : at.stop == disklog::WalkStop::enough ? "a batch that does not belong there"
                                                                 : "ends too early";
  if (log_.end_ < durable_ || vouched(segment) || at.position < covered(segment) || lacks_a_round()) {
    log_.damage(fmt::format("{} at byte {}: {} (durable up to offset {})", log_.segment_path(segment.info), at.position,
                            why, durable_.value()));
    return Ok{};
  }
  LOG(info, "{}: {} bytes after offset {} were never acknowledged and are cut: {}", log_.path(),
      file_size - at.position, log_.end_.value(), why);
  context_.metrics.recovered_cut_bytes.add(file_size - at.position);
  auto file = log_.file(segment, port::OpenMode::existing);
  if (!file) return std::move(file).error();
  TRY(context_.disk.truncate(*file, at.position));
  segment.reserved = segment.info.size;
  segment.named = false;  // to be synced
  while (log_.segments_.size() > number + 1) {
    Segment& later = log_.segments_.back();
    context_.files.close(later.key);
    TRY(context_.disk.remove(log_.segment_path(later.info)));
    log_.segments_.pop_back();
    log_.manifest_dirty_ = true;
  }
  names_changed_ = true;
  ended_ = true;
  return Ok{};
}

// What nobody vouches for may stand in the page cache only, marked clean by a sync that failed in the last life.
// Written once more it is dirty again, and the sync that follows means something.
Status PartitionRecovery::keep_tail() {
  for (std::size_t number = tail_->first; number < log_.segments_.size(); ++number) {
    Segment& segment = log_.segments_[number];
    auto file = log_.file(segment);
    if (!file) return std::move(file).error();
    Buffer bytes(std::min<std::uint64_t>(segment.info.size, 1 << 20));
    for (std::uint64_t at = number == tail_->first ? tail_->second : 0; at < segment.info.size;) {
      auto got = context_.disk.read(
          *file, at, MutableBytes(bytes).first(std::min<std::uint64_t>(bytes.size(), segment.info.size - at)));
      if (!got) return std::move(got).error();
      const Bytes again = Bytes(bytes).first(*got);
      TRY(context_.disk.write(*file, at, {&again, 1}));
      at += *got;
      if (*got == 0) return Error{Code::io, log_.segment_path(segment.info) + ": ends while it is read"};
    }
    // The durable records keep their age by this mark, although their segment loses it.
    const bool marked = !log_.marks_.empty() && log_.marks_.back().offset >= durable_;
    if (!marked && segment.info.last_append_ms >= 0 && durable_ > segment.info.base && durable_ <= segment.info.end)
      log_.marks_.push_back({durable_, segment.info.last_append_ms});
    segment.named = false;             // to be synced
    segment.info.last_append_ms = -1;  // when that came no journal tells
    if (number + 1 < log_.segments_.size()) log_.manifest_dirty_ = true;
  }
  return Ok{};
}

// ---- the end

// After a clean end the checkpoint tells all of the active segment.
bool PartitionRecovery::trusted() const {
  const auto& from = evidence_.checkpoint;
  if (!evidence_.clean || !from || from->manifest == 0 || !evidence_.pieces.empty() || !evidence_.changes.empty() ||
      log_.segments_.empty())
    return false;
  const auto& info = log_.segments_.back().info;
  return from->segment == info.base && from->version == info.version && from->position == info.size &&
         from->end == info.end && (log_.newest_snapshot() == info.end || info.end == Offset{0});
}

Status PartitionRecovery::trust() {
  durable_ = evidence_.checkpoint->end;
  Segment& last = log_.active();
  auto file = log_.file(last, port::OpenMode::existing);
  Result<std::uint64_t> size = file ? context_.disk.size(*file) : Result<std::uint64_t>(std::uint64_t{0});
  if (!file || !size || *size < last.info.size) {
    log_.damage(log_.segment_path(last.info) + " is missing or cut short");
    return settle();
  }
  if (*size > last.info.size) TRY(context_.disk.truncate(*file, last.info.size));
  TRY(load_producers());
  if (log_.why_damaged_.empty() && log_.newest_snapshot() != last.info.end && last.info.end != Offset{0}) {
    TRY(walk_segments());  // the snapshot cannot be read: an older one and the log tell the same
    return settle();
  }
  log_.end_ = last.info.end;
  log_.apply_horizons(log_.end_);  // the snapshot may be older than what was forgotten since
  for (auto& segment : log_.segments_) segment.synced = segment.reserved = segment.info.size;
  if (auto index = log_.index_of(last); !index) log_.damage(index.error().what);
  return settle();
}

// A round of the journal is gone. This partition had no part in it if a later round goes on where the log is whole.
bool PartitionRecovery::lacks_a_round() const {
  if (evidence_.last_missing == 0) return false;
  return std::none_of(evidence_.pieces.begin(), evidence_.pieces.end(), [&](const JournalPiece& piece) {
    return piece.round->round > evidence_.last_missing && piece.entry->base <= log_.end_;
  });
}

Status PartitionRecovery::settle() {
  if (log_.why_damaged_.empty() && lacks_a_round())
    log_.damage(fmt::format("round {} of the journal cannot be read, later ones can", evidence_.last_missing));
  if (!log_.why_damaged_.empty()) return settle_damaged();
  log_.flushed_ = log_.committed_ = log_.end_;
  log_.log_start_ = std::min(log_.log_start_, log_.end_);
  log_.flushed_epoch_ = log_.last_epoch();
  // What a majority has is known up to here only, until a leader tells more.
  if (const auto& from = evidence_.checkpoint; context_.config.replicated)
    log_.committed_ = std::clamp(from ? from->committed : Offset{0}, log_.local_start(), log_.end_);
  log_.bytes_since_snapshot_ = 0;
  log_.segments_dirty_ = log_.touched_ = false;
  for (auto& segment : log_.segments_) {
    if (segment.reserved == 0) segment.reserved = segment.info.size;
    if (segment.synced >= segment.info.size && segment.named) continue;
    if (auto file = log_.file(segment, port::OpenMode::existing_or_new); !file) return std::move(file).error();
    unsynced_.files.push_back(log_.segment_path(segment.info));
    segment.synced = segment.info.size;
    segment.named = true;
    names_changed_ = log_.touched_ = true;
  }
  log_.named_ = true;  // the directory of partitions is synced before the checkpoint
  if (names_changed_) unsynced_.directories.push_back(log_.path());
  return Ok{};
}

}  // namespace edgelog::broker
