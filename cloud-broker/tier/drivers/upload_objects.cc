// The steps of an upload that build an object: from this broker's disk a block at a time, or from other objects.
#include <fmt/format.h>

#include <utility>

#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/tier/drivers/upload.h"
#include "common/record/check.h"

namespace edgelog::broker::tier {

namespace {

void apply_sequences(Producers& producers, Bytes batches) {
  while (const auto batch = record::next_batch(batches)) {
    const record::BatchHeader header = *record::parse_header(*batch);
    if (header.producer_id == no_producer || header.control() || header.base_sequence.value() < 0) continue;
    producers.apply({header.producer_id, header.producer_epoch, header.base_sequence, header.last_offset_delta + 1,
                     header.base_offset});
  }
}

Status copy_object(const Entry& source, Buffer stored, ObjectBuilder& to) {
  const auto reader = TAKE(ObjectReader::open(source, std::move(stored)));
  for (std::size_t block = 0; block < reader.blocks(); ++block) {
    const auto run = TAKE(reader.run(block, to.end()));
    if (run.end > run.base) TRY(to.add(run));
  }
  return Ok{};
}

}  // namespace

void Upload::begin_object(Offset base) {
  const Settings& settings = environment_.settings;
  builder_.emplace(fresh_key(KeyKind::batches), base, settings.object_stored_bytes + 2 * settings.block_bytes);
  run_ = {base, base, {}};
}

// A replacement takes all that it replaces, whatever its size.
bool Upload::is_object_full(const Retention& retention) const {
  const Settings& settings = environment_.settings;
  const Entry& built = builder_->entry();
  return replaced_.count == 0 && built.end > built.base &&
         (built.bytes >= retention.span_bytes(settings) || built.stored_bytes >= settings.object_stored_bytes ||
          built.last_append_ms - built.first_append_ms >= retention.span_ms(settings));
}

void Upload::read_disk(bool loaded) {
  Partition* const log = partition();
  if (log == nullptr) return;
  // The copy of a compacted log must reach the records for whose sake earlier ones were removed.
  if (replaced_.count == 0 && log->log().compacting_through() > until_) until_ = log->last_stable();
  const Retention retention = retention_of(*log, order_.latest, environment_.wall);
  if (run_.base >= until_ || is_object_full(retention)) return store_object();
  const std::uint64_t block_bytes = environment_.settings.block_bytes;
  if (!loaded && log->load(run_.end, block_bytes, [self = shared_from_this()] { self->read_disk(true); })) return;
  // Segments of different ages share a block only within the span that an object may have.
  const std::int64_t first_ms = log->log().stamp_at(run_.end).append_ms;
  do {
    if (auto read = read_some(*log); !read) return fail(std::move(read).error());
  } while (run_.end < until_ && 2 * run_.batches.size() < block_bytes &&
           log->log().stamp_at(run_.end).append_ms - first_ms < retention.span_ms(environment_.settings));
  pack_run();
}

Status Upload::read_some(Partition& log) {
  const Offset from = run_.end;
  if (from < log.log_start() && from < log.kept_from())
    return Error{Code::closed, "its records were deleted meanwhile"};
  if (from < log.kept_from())
    return Error{Code::not_found, fmt::format("offsets {} to {} are no longer on this broker's disk", from.value(),
                                              log.kept_from().value() - 1)};
  const PartitionLog::Stamp stamp = log.log().stamp_at(from);
  const Offset limit = std::min(until_, stamp.end);
  const ReadResult read = log.read_kept(from, environment_.settings.block_bytes - run_.batches.size(), limit);
  const bool has_holes = std::ranges::any_of(log.log().segments(), [](const auto& each) { return each.info.jumps(); });
  if (read.error != 0 || limit <= from || (read.batches.empty() && !has_holes))
    return Error{Code::io, fmt::format("offset {} cannot be read from this broker's disk", from.value())};
  run_.end = read.batches.empty() ? limit : read.next;
  append(run_.batches, read.batches);
  const auto aborted = log.aborted(from, run_.end);
  if (!aborted) return aborted.error();
  run_.aborted.insert(run_.aborted.end(), aborted->begin(), aborted->end());  // T3
  run_.append_ms = std::max(run_.append_ms, stamp.append_ms >= 0 ? stamp.append_ms : environment_.wall.value());
  // A segment may have grown since the object that is replaced was written.
  if (replaced_.count > 0)
    run_.append_ms = std::min(run_.append_ms, manifest_.entries[replaced_.first + replaced_.count - 1].last_append_ms);
  return Ok{};
}

void Upload::pack_run() {
  const auto packed = std::make_shared<Status>(Ok{});
  const auto pack = [self = shared_from_this(), packed] {
    *packed = self->builder_->add(self->run_);
    if (!*packed || self->replaced_.count > 0) return;
    apply_sequences(self->producers_, self->run_.batches);
    follow_writers(self->manifest_.writers, self->run_.batches);
  };
  environment_.bucket.compute(pack, [self = shared_from_this(), packed] {
    if (!*packed) return self->fail(packed->error());
    self->run_ = {self->run_.end, self->run_.end, {}};
    self->read_disk(false);
  });
}

void Upload::read_bucket(std::size_t entry) {
  if (entry == replaced_.first + replaced_.count) return store_object();
  environment_.bucket.get(manifest_.entries[entry].key, std::nullopt, [self = shared_from_this(), entry](auto got) {
    if (!got) return self->fail(std::move(got).error());
    const auto copied = std::make_shared<Status>(Ok{});
    const auto copy = [self, entry, copied, stored = std::make_shared<Buffer>(std::move(*got))] {
      *copied = copy_object(self->manifest_.entries[entry], std::move(*stored), *self->builder_);
    };
    self->environment_.bucket.compute(
        copy, [self, entry, copied] { *copied ? self->read_bucket(entry + 1) : self->fail(copied->error()); });
  });
}

// An append stops after one object, so that progress is committed often. A manifest that stands for a whole log cannot.
void Upload::store_object() {
  Buffer stored = builder_->finish();
  replace(manifest_, replaced_, builder_->entry());
  put(builder_->entry().key, std::move(stored), [self = shared_from_this()] {
    if (self->replaced_.count > 0) return self->store_pages();
    self->outcome_.caught_up = self->manifest_.end >= self->until_;
    const bool may_stop =
        self->order_.task == Task::append && !self->order_.latest.whole && self->manifest_.end >= self->at_least_;
    if (self->outcome_.caught_up || may_stop) return self->store_producers();
    self->replaced_ = {self->manifest_.entries.size(), 0};
    self->begin_object(self->manifest_.end);
    self->read_disk(false);
  });
}

}  // namespace edgelog::broker::tier
