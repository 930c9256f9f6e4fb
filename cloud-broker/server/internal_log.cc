#include "cloud-broker/server/internal_log.h"

#include <cstring>
#include <string_view>

#include "common/base/assert.h"
#include "common/record/check.h"

namespace edgelog::broker {

namespace {
constexpr std::size_t read_bytes = 1 << 20;
constexpr std::size_t plain_bytes_max = 256 << 20;
constexpr std::int16_t record_list_too_large = 18;  // as the partition answers a batch above its segment.bytes
constexpr std::string_view topic_id_header = "topic.id";

// `header` is the storage of the result.
std::span<const record::HeaderView> headers_of(const LogRecord& logged, record::HeaderView& header) {
  header = {topic_id_header, std::as_bytes(std::span(logged.topic_id))};
  return {&header, logged.topic_id == Uuid{} ? 0U : 1U};
}

Uuid topic_id_of(const record::RecordView& logged) {
  Uuid id{};
  const auto header = record::find_header(logged, topic_id_header);
  if (header && header->size() == id.size()) std::memcpy(id.data(), header->data(), id.size());
  return id;
}

std::optional<Bytes> view(const std::optional<Buffer>& value) {
  return value ? std::optional<Bytes>(*value) : std::nullopt;
}
}  // namespace

AppendResult InternalLog::append(Partition& partition, std::span<const LogRecord> records, WallMillis wall,
                                 ProducerId producer, ProducerEpoch epoch) {
  ASSERT(!records.empty());
  // Asked before the batch is there: it may be more than a batch can be at all.
  std::size_t bytes = record::header_bytes;
  record::HeaderView header;
  for (const LogRecord& each : records)
    bytes += record::BatchBuilder::record_bytes(Bytes(each.key), view(each.value), headers_of(each, header));
  if (bytes > static_cast<std::size_t>(partition.settings().segment_bytes)) return {.error = record_list_too_large};
  builder_.reset();
  for (const LogRecord& each : records)
    builder_.append(wall.value(), Bytes(each.key), view(each.value), headers_of(each, header));
  Buffer batch = builder_.finish(
      {.producer_id = producer, .producer_epoch = epoch, .transactional = producer != no_producer}, compressor_);
  return partition.append(batch, Appender::coordinator, wall);
}

Status InternalLog::replay(Partition& partition, const Take& take) {
  for (Offset at = partition.log_start(); at < partition.end();) {
    const auto next = replay_some(partition, at, partition.end(), take);
    if (!next) return next.error();
    at = *next;
  }
  return Ok{};
}

Result<Offset> InternalLog::replay_some(Partition& partition, Offset from, Offset to, const Take& take) {
  const ReadResult read = partition.read(from, read_bytes, true, to);
  if (read.error != 0)
    return Error{Code::corrupt, "internal log: " + (partition.damage().empty() ? "a read failed" : partition.damage())};
  if (read.batches.empty()) return to;
  TRY(replay_batches(read.batches, take));
  return read.next;
}

Status InternalLog::replay_batches(Bytes run, const Take& take) {
  while (const auto batch = record::next_batch(run)) {
    const auto header = record::parse_header(*batch);
    if (!header) return Error{Code::corrupt, "internal log: batch without a header"};
    if (const auto marker = record::parse_marker(*batch))
      TRY(take({{}, {}, header->base_offset, marker->producer, marker}));
    if (header->control() || header->count == 0) continue;
    auto reader = record::open_records(*batch, *header, scratch_, plain_bytes_max);
    if (!reader) return std::move(reader).error();
    record::RecordView each;
    while (reader->next(each)) {
      if (!each.key) continue;
      const Offset offset = header->base_offset + each.offset_delta;
      TRY(take({*each.key,
                each.value,
                offset,
                header->transactional() ? header->producer_id : no_producer,
                {},
                topic_id_of(each),
                WallMillis{header->max_timestamp}}));
    }
    if (!reader->ok()) return Error{Code::corrupt, "internal log: malformed records"};
  }
  return Ok{};
}

}  // namespace edgelog::broker
