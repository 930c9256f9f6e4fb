// The commit path: what a loop turn appended goes to segments and journal in one go, one sync makes it durable.
// One round at a time; what arrives meanwhile makes the next one.
#include <algorithm>

#include "cloud-broker/partition/store_state.h"
#include "common/base/assert.h"
#include "common/base/log.h"
#include "common/record/crc32c.h"

namespace edgelog::broker {
namespace {

constexpr std::size_t chunks_max = 16;       // of one partition in a round: each may be a file to sync
constexpr std::size_t entry_bytes_max = 96;  // of a DataEntry or MetaEntry in a frame

std::uint32_t checksum(const PendingChunk& chunk) {
  std::uint32_t crc = 0;
  for (const Buffer& piece : chunk.pieces) crc = record::crc32c(piece, crc);
  return crc;
}

}  // namespace

// Takes what it can of one partition into the round. False: nothing fits any more.
bool StoreState::plan_part(RoundPlan& plan, PartitionLog& log, std::uint32_t& direct_count) {
  const std::size_t count = std::min(log.pending().size(), chunks_max);
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < count; ++i) bytes += log.pending()[i].bytes;
  // Their files are all open when the round's sync begins.
  const bool may_direct =
      direct_count < context.config.direct_partitions_max && plan.direct_files + count <= disklog::FileCache::kept_min;
  const bool fits = plan.inline_bytes + bytes <= journal_->payload_bytes_max();
  const bool direct = may_direct && (bytes >= context.config.direct_bytes || !fits);
  if (!direct && !fits) return false;
  RoundPart part{&log, log.pending()[count - 1].end, {}};
  for (std::size_t i = 0; i < count; ++i) {
    const PendingChunk& chunk = log.pending()[i];
    const Segment* const segment = log.segment_at(chunk.segment);
    ASSERT(segment != nullptr);  // S6: a segment with pending bytes is never trimmed or replaced
    plan.contents.data.push_back({log.id(), chunk.segment, segment->info.version, chunk.position, chunk.bytes,
                                  chunk.base, chunk.end, segment->info.last_append_ms, direct,
                                  direct ? 0 : checksum(chunk)});
    if (direct)
      part.direct.push_back({chunk.segment, chunk.position + chunk.bytes});
    else
      plan.payload.insert(plan.payload.end(), chunk.pieces.begin(), chunk.pieces.end());
  }
  if (direct) {
    ++direct_count;
    plan.direct_files += count;
  } else {
    plan.inline_bytes += bytes;
  }
  plan.parts.push_back(std::move(part));
  plan.chunks.push_back(count);
  return true;
}

StoreState::RoundPlan StoreState::plan_round() {
  RoundPlan plan;
  const std::size_t entries_max = context.config.journal_file_bytes / 4 / entry_bytes_max;
  // Changes before data: a batch never stands in the journal before the segment that holds it.
  const std::size_t changes = std::min(context.pending_meta.size(), entries_max);
  plan.contents.meta.assign(context.pending_meta.begin(),
                            context.pending_meta.begin() + static_cast<std::ptrdiff_t>(changes));
  if (changes < context.pending_meta.size()) return plan;
  std::uint32_t direct_count = 0;
  for (PartitionLog* const log : context.dirty) {
    if (plan.contents.meta.size() + plan.contents.data.size() + chunks_max > entries_max && !plan.parts.empty()) break;
    if (has_large_batch(*log)) continue;
    if (!plan_part(plan, *log, direct_count)) break;
  }
  return plan;
}

Status StoreState::write_segments(RoundPlan& plan) {
  for (std::size_t i = 0; i < plan.parts.size(); ++i) TRY(plan.parts[i].log->write_pending(plan.chunks[i]));
  return name_direct(plan);
}

// What of segments the round's sync covers. Only now: the cache may have closed what was written first, for others.
Status StoreState::name_direct(RoundPlan& plan) {
  for (std::size_t i = 0; i < plan.parts.size(); ++i) {
    if (plan.parts[i].direct.empty()) continue;
    PartitionLog& log = *plan.parts[i].log;
    for (std::size_t n = 0; n < plan.chunks[i]; ++n) {
      const Segment& segment = *log.segment_at(log.pending()[n].segment);
      auto file = log.file(segment);
      if (!file) return std::move(file).error();
      plan.files.push_back(*file);
      context.metrics.direct_bytes.add(log.pending()[n].bytes);
      if (!segment.named) plan.directories.push_back(log.path());
    }
    if (!log.named()) plan.directories.emplace_back(disklog::partitions_directory);
  }
  return Ok{};
}

// While one round is synced, the bulk of the next one goes to the page cache, so that the disk waits for no copying. It
// counts as written only with its round.
void StoreState::write_ahead() {
  for (PartitionLog* const log : context.dirty) {
    const PendingChunk& newest = log->pending().back();
    if (newest.bytes - newest.written < context.config.direct_bytes || has_large_batch(*log)) continue;
    if (auto written = log->write_pending(log->pending().size()); !written) return trouble(written.error());
  }
}

void StoreState::start_round() {
  if (failed_ || !journal_) return;
  if (checkpoint_clean_) return;  // S12
  if (auto written = write_slice(); !written) trouble(written.error());
  if (failed_) return;
  if (round_) return write_ahead();
  if (context.dirty.empty() && context.pending_meta.empty() && waiters_.empty()) return;
  RoundPlan plan = plan_round();
  if (plan.parts.empty() && plan.contents.meta.empty()) {
    for (auto& waiter : take_waiters()) waiter();
    return;
  }
  const Buffer contents = encode(plan.contents);
  auto room = journal_->make_room(disklog::frame_head_bytes + contents.size() + plan.inline_bytes,
                                  context.config.free_bytes_min);
  if (!room) return trouble(room.error());
  blocked_ = !*room;
  if (blocked_ || (journal_->half_used() && !checkpoint_)) begin_checkpoint();
  if (blocked_) return;
  if (auto written = write_segments(plan); !written) return trouble(written.error());
  if (auto written = journal_->write(contents, plan.payload); !written) return trouble(written.error());
  context.metrics.journal_bytes.add(disklog::frame_head_bytes + contents.size() + plan.inline_bytes);
  begin_round(std::move(plan));
}

void StoreState::begin_round(RoundPlan plan) {
  Round round;
  std::vector<Partition*> written;
  for (std::size_t i = 0; i < plan.parts.size(); ++i) {
    PartitionLog& log = *plan.parts[i].log;
    log.handed_over(plan.chunks[i]);
    written.push_back(log.facade);
  }
  std::erase_if(context.dirty, [](const PartitionLog* log) { return log->pending().empty(); });
  round.parts = std::move(plan.parts);
  for (const auto& change : plan.contents.meta) {
    round.last_change = change.number;
    const auto kind = static_cast<disklog::MetaKind>(change.kind);
    if (kind == disklog::MetaKind::log_start)
      round.log_starts.emplace_back(change.partition, disklog::unpack<disklog::LogStart>(change).offset);
    if (kind == disklog::MetaKind::marker)
      round.markers.emplace_back(change.partition, disklog::unpack<disklog::MarkerChange>(change).epoch);
  }
  context.pending_meta.erase(context.pending_meta.begin(),
                             context.pending_meta.begin() + static_cast<std::ptrdiff_t>(plan.contents.meta.size()));
  if (context.pending_meta.empty()) round.doomed = std::exchange(context.doomed, {});
  round.waiters = take_waiters();
  round_ = std::move(round);
  context.metrics.rounds.add();
  plan.files.push_back(journal_->file());
  if (journal_->new_name()) plan.directories.emplace_back(disklog::journal_directory);
  std::sort(plan.directories.begin(), plan.directories.end());
  plan.directories.erase(std::unique(plan.directories.begin(), plan.directories.end()), plan.directories.end());
  disk_.sync(std::move(plan.files), std::move(plan.directories), port::Urgency::round,
             [this, alive = alive_](Status status) {
               if (*alive) end_round(std::move(status));
             });
  if (!written.empty() && events_.on_written) events_.on_written(written);
}

// Those whose chunks and changes are all in rounds, this one included.
std::vector<std::function<void()>> StoreState::take_waiters() {
  std::uint64_t append = UINT64_MAX;  // the oldest that is left
  for (const PartitionLog* const log : context.dirty) append = std::min(append, log->pending().front().since);
  const std::uint64_t change = context.pending_meta.empty() ? UINT64_MAX : context.pending_meta.front().number;
  std::vector<std::function<void()>> ready;
  auto next = waiters_.begin();
  for (; next != waiters_.end() && next->appends < append && next->change < change; ++next)
    ready.push_back(std::move(next->done));
  waiters_.erase(waiters_.begin(), next);
  return ready;
}

void StoreState::end_round(Status status) {
  if (failed_) return;
  if (!status) return fail(std::move(status).error());
  ASSERT(round_);
  Round round = std::move(*round_);
  round_.reset();
  journal_->named();
  durable_round_ = journal_->last_round();
  context.durable_change = std::max(context.durable_change, round.last_change);
  std::vector<Partition*> advanced;
  for (const auto& part : round.parts) {
    if (part.log->removed()) continue;
    part.log->flushed_to(part.end, part.direct);
    if (!context.config.replicated) part.log->commit(part.end);
    advanced.push_back(part.log->facade);
  }
  for (const auto& [id, epoch] : round.markers) {
    Partition* const partition = find(id);
    if (partition == nullptr) continue;
    partition->log().marker_flushed(epoch);
    if (context.config.replicated) advanced.push_back(partition);
  }
  std::erase_if(round.doomed, [this](std::string_view path) {
    return path.ends_with('/') && disk_.remove_later(path.substr(0, path.size() - 1));
  });
  remove_doomed(round.doomed);
  sweep();
  // Callers may append and end their turn from within.
  const auto& told = context.config.replicated ? events_.on_flushed : events_.on_committed;
  if (!advanced.empty() && told) told(advanced);
  perform_cuts();
  for (auto& waiter : round.waiters) waiter();
  starts_flushed(round);
  const std::uint64_t since = context.metrics.appended_bytes.value() - bytes_at_checkpoint_;
  if (since > context.config.journal_file_bytes * 32 && !checkpoint_)
    begin_checkpoint();  // bounds what a start reads again
  start_round();
  advance_close();
}

void StoreState::perform_cuts() {
  while (cut_is_due()) {
    const auto perform = std::move(cuts_.front().perform);
    cuts_.pop_front();
    perform();
  }
  if (!checkpoint_ && !closing_ && std::exchange(checkpoint_again_, false)) begin_checkpoint();
}

void StoreState::starts_flushed(const Round& round) {
  std::vector<Partition*> moved;
  for (const auto& [id, start] : round.log_starts) {
    Partition* const partition = find(id);
    if (partition == nullptr || start <= partition->flushed_start()) continue;
    partition->log().start_flushed(start);
    moved.push_back(partition);
  }
  if (!moved.empty() && events_.on_start_flushed) events_.on_start_flushed(moved);
}

void StoreState::when_durable(std::function<void()> done) {
  if (!context.dirty.empty() || !context.pending_meta.empty())
    waiters_.push_back({context.appends, context.last_change, std::move(done)});
  else if (round_)
    round_->waiters.push_back(std::move(done));
  else
    done();
}

void StoreState::truncate(const PartitionId& id, LogPosition to, std::function<void()> done) {
  Partition* const partition = find(id);
  if (partition == nullptr || failed_) return done();
  PartitionLog& log = partition->log();
  log.await_truncation(false);
  if (!log.damage().empty()) return done();
  if (!log.quiet() || log.truncating()) {
    log.await_truncation(true);
    when_durable([this, id, to, done = std::move(done)] { truncate(id, to, done); });
    return;
  }
  auto cut = log.plan_truncation(to);
  if (!cut) {
    log.failed(cut.error());
    return done();
  }
  auto perform = [this, id, cut = *cut, done = std::move(done)] {
    if (Partition* const still = find(id)) {
      if (auto truncated = still->log().truncate(cut); !truncated) return fail(std::move(truncated).error());
    }
    done();
  };
  cuts_.push_back({context.last_change, std::move(perform)});
}

void StoreState::restart(const PartitionId& id, Offset base, Offset log_start, std::function<void()> done) {
  Partition* const partition = find(id);
  if (partition == nullptr || failed_) return done();
  PartitionLog& log = partition->log();
  log.await_truncation(false);
  if (!log.quiet() || log.truncating()) {
    log.await_truncation(true);
    when_durable([this, id, base, log_start, done = std::move(done)] { restart(id, base, log_start, done); });
    return;
  }
  auto planned = log.plan_restart(base, log_start);
  if (!planned) {
    log.failed(planned.error());
    return done();
  }
  auto perform = [this, id, change = *planned, done = std::move(done)] {
    if (Partition* const still = find(id)) {
      if (auto restarted = still->log().restart(change); !restarted) return fail(std::move(restarted).error());
    }
    done();
  };
  cuts_.push_back({context.last_change, std::move(perform)});
}

// Deleted only now: the change that lets them go is durable. What a crash leaves over, recovery removes.
void StoreState::remove_doomed(const std::vector<std::string>& doomed) {
  const auto remove = [this](const std::string& path) {
    if (auto removed = disk_.remove(path); !removed) LOG(warning, "{}", removed.error().what);
  };
  for (const auto& path : doomed) {
    if (!path.ends_with('/')) {
      remove(path);
      continue;
    }
    const std::string directory = path.substr(0, path.size() - 1);
    if (auto names = disk_.list(directory)) {
      for (const auto& name : *names) remove(path + name);
    }
    remove(directory);
  }
}

}  // namespace edgelog::broker
