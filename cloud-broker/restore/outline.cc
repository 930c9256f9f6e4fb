#include "cloud-broker/restore/outline.h"

#include "common/record/check.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::restore {
namespace {

constexpr std::size_t metadata_batch_bytes_max = 64 << 20;

Status add_metadata_batch(broker::tier::Snapshot& metadata, Bytes batch, const record::BatchHeader& header) {
  record::Scratch scratch;
  auto reader = TAKE(record::open_records(batch, header, scratch, metadata_batch_bytes_max));
  for (record::RecordView each; reader.next(each);)
    if (each.key) TRY(metadata.add(*each.key, each.value));
  return Ok{};
}

Status add_batches(Outline& outline, const Batches& frame) {
  Outline::Held& range = outline.held[key_of(frame.partition)];
  EpochRuns& runs = outline.epochs[key_of(frame.partition)];
  if (frame.partition.topic == wire::transaction_topic_id)
    append(outline.coordinators[frame.partition.index], frame.batches);
  for (Bytes rest = frame.batches; const auto batch = record::next_batch(rest);) {
    const auto header = record::parse_header(*batch);
    if (!header || header->base_offset < Offset{0} || header->base_offset > Offset{INT64_MAX - INT32_MAX - 1})
      return Error{Code::corrupt, "the backup has a malformed batch"};
    // A broker may drop a segment that is in the bucket while its partition is being copied.
    if (range.end < frame.segment) {
      range.unbroken = header->base_offset;
      range.append_ms = frame.append_ms;
    }
    range.end = header->next_offset();
    if (runs.empty() || runs.back().epoch != header->leader_epoch)
      runs.push_back({header->leader_epoch, header->base_offset, range.end});
    runs.back().to = range.end;
    if (frame.partition.topic == broker::metadata_topic_id && !header->control() && header->count > 0)
      TRY(add_metadata_batch(outline.metadata, *batch, *header));
  }
  return Ok{};
}

}  // namespace

Status Outline::add(const Frame& frame) {
  if (const auto* const first = std::get_if<Heading>(&frame)) heading = *first;
  if (const auto* const batches = std::get_if<Batches>(&frame)) return add_batches(*this, *batches);
  const auto* const last = std::get_if<PartitionEnd>(&frame);
  if (last == nullptr) return Ok{};
  if (last->start < Offset{0} || last->start > last->end)
    return Error{Code::corrupt, "a partition of the backup ends before it begins"};
  Held& range = held[key_of(last->partition)];
  range = {last->start, range.end == last->end ? range.unbroken : last->end, last->end, range.append_ms};
  // In other topics a gap is compaction's work. The metadata is the file's first partition.
  if (!was_tiered(last->partition.topic)) range.unbroken = range.start;
  return Ok{};
}

bool Outline::was_tiered(const Uuid& id) const {
  const broker::Topic* const topic = metadata.controller.find(id);
  return topic != nullptr && broker::wants_tiering(topic->config) && !metadata.generation.name.empty();
}

}  // namespace edgelog::restore
