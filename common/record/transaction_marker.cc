#include "common/record/transaction_marker.h"

#include <array>

#include "common/record/builder.h"

namespace edgelog::record {
namespace {

constexpr std::string_view decision_header = "edgelog.decision";
// Key and value both begin with a version, which is 0.
constexpr std::size_t marker_version_bytes = 2, marker_key_bytes = 4, marker_value_bytes = 6;

}  // namespace

Buffer marker_batch(const TransactionMarker& marker, std::int64_t timestamp_ms, Compressor& compressor) {
  std::array<std::byte, marker_key_bytes> key{};
  std::array<std::byte, marker_value_bytes> value{};
  std::array<std::byte, sizeof(Offset)> decision{};
  const ControlType type = marker.commit ? ControlType::commit : ControlType::abort;
  store_big(key.data() + marker_version_bytes, static_cast<std::int16_t>(type));
  store_big(value.data() + marker_version_bytes, marker.coordinator_epoch.value());
  store_big(decision.data(), marker.decision.value());
  const HeaderView header{decision_header, Bytes(decision)};
  BatchBuilder builder;
  builder.append(timestamp_ms, Bytes(key), Bytes(value), {&header, 1});
  return builder.finish(
      {.producer_id = marker.producer, .producer_epoch = marker.epoch, .transactional = true, .control = true},
      compressor);
}

std::optional<TransactionMarker> parse_marker(Bytes batch) {
  const auto header = parse_header(batch);
  if (!header || !header->control() || header->codec() != Codec::none) return std::nullopt;
  if (header->total_bytes() != batch.size() || compute_crc(batch) != header->crc) return std::nullopt;
  RecordView record;
  if (!RecordReader(batch.subspan(header_bytes), header->count).next(record)) return std::nullopt;
  const Bytes key = record.key.value_or(Bytes{}), value = record.value.value_or(Bytes{});
  if (key.size() < marker_key_bytes || value.size() < marker_value_bytes) return std::nullopt;
  const auto type = static_cast<ControlType>(load_big<std::int16_t>(key.data() + marker_version_bytes));
  if (type != ControlType::commit && type != ControlType::abort) return std::nullopt;
  TransactionMarker marker{header->producer_id, header->producer_epoch, type == ControlType::commit,
                           LeaderEpoch{load_big<std::int32_t>(value.data() + marker_version_bytes)}};
  if (const auto decision = find_header(record, decision_header); decision && decision->size() == sizeof(Offset))
    marker.decision = Offset{load_big<std::int64_t>(decision->data())};
  return marker;
}

}  // namespace edgelog::record
