#include "edge-agent/adapters/log/log_rows.h"

#include <algorithm>
#include <array>
#include <span>
#include <type_traits>
#include <utility>

#include "common/record/varint.h"
#include "common/wire/codec.h"

namespace edgelog::agent {
namespace {

constexpr std::int8_t row_version = 1;

template <class V>
void describe(V& v, auto& version, auto& row, const MetaRow&) {
  v.field(version);
  v.field(row.opening);
  v.field(row.source_used);
}

template <class V>
void describe(V& v, auto& version, auto& row, const StreamRow&) {
  v.field(version);
  v.field(row.topic);
  v.field(row.next);
  v.field(row.floor);
  v.field(row.partition);
  v.field(row.leader_epoch);
  v.field(row.look_from);
  v.field(row.acknowledged.producer);
  v.field(row.acknowledged.producer_epoch);
  v.field(row.acknowledged.first_sequence);
  v.field(row.acknowledged.last_sequence);
  v.field(row.acknowledged.origin);
  v.field(row.acknowledged.last_index);
  v.field(row.acknowledged.offset);
}

template <class V>
void describe(V& v, auto& version, auto& row, const OriginRow&) {
  v.field(version);
  v.field(row.first);
  v.field(row.opening);
  v.field(row.producer);
  v.field(row.numbered);
  v.field(row.must_resolve);
  v.field(row.late_before);
}

template <class V>
void describe(V& v, auto& version, auto& row, const GapRow&) {
  v.field(version);
  v.field(row.timestamp);
  v.field(row.gap.reason);
  v.field(row.gap.stream);
  v.field(row.gap.origin);
  v.field(row.gap.first);
  v.field(row.gap.last);
  v.field(row.gap.count);
  v.field(row.gap.first_time);
  v.field(row.gap.last_time);
  v.field(row.gap.source.input);
  v.field(row.gap.source.device);
  v.field(row.gap.incarnation);
  v.field(row.gap.source_first);
  v.field(row.gap.source_last);
}

template <class V>
void describe(V& v, auto& version, auto& row, const ProducerRow&) {
  v.field(version);
  v.field(row.stranger);
}

template <class V>
void describe(V& v, auto& version, auto& row, const BatchRow&) {
  v.field(version);
  v.field(row.last);
  v.field(row.origin);
  v.field(row.producer);
  v.field(row.sequence);
  v.field(row.oldest);
  v.field(row.newest);
  v.field(row.taken);
  v.field(row.bytes);
  v.field(row.published);
  v.field(row.anew);
}

// What follows a stream's fields since version 0.4. The row is written in every round, so each number of a span is a
// varint of its difference to that of the span before.
using SpanNumbers = std::array<std::int64_t, 6>;
constexpr std::size_t spans_in_a_row = 8;
enum StreamFlag : std::uint8_t {
  flag_went_back = 1,
  flag_topic_deleted = 2,
  flag_epoch_rose = 4,
  flag_epoch_leapt = 8,
  flag_log_replaced = 16,
  flag_repeat_unchecked = 32
};

std::int64_t wrapped(std::uint64_t sum) { return static_cast<std::int64_t>(sum); }

void append_spans(std::span<const DeliveredSpan> spans, Buffer& out) {
  SpanNumbers before{};
  for (const DeliveredSpan& span : spans) {
    const SpanNumbers numbers{span.origin.value(),     span.first.value(),     span.last.value(),
                              span.first_time.value(), span.last_time.value(), span.offset.value()};
    for (std::size_t i = 0; i < numbers.size(); ++i) {
      std::array<std::byte, 10> bytes{};
      const auto step = wrapped(static_cast<std::uint64_t>(numbers[i]) - static_cast<std::uint64_t>(before[i]));
      out.insert(out.end(), bytes.data(), record::put_varint(bytes.data(), step));
    }
    before = numbers;
  }
}

bool take_spans(Bytes rest, std::vector<DeliveredSpan>& spans) {
  SpanNumbers n{};
  while (!rest.empty()) {
    for (std::int64_t& number : n) {
      std::int64_t step = 0;
      if (!record::take_varint(rest, step, INT64_MIN, INT64_MAX)) return false;
      number = wrapped(static_cast<std::uint64_t>(number) + static_cast<std::uint64_t>(step));
    }
    spans.push_back(
        {ProducerId{n[0]}, EventIndex{n[1]}, EventIndex{n[2]}, WallMillis{n[3]}, WallMillis{n[4]}, Offset{n[5]}});
  }
  return true;
}

void append_delivered(const StreamRow& row, Buffer& out) {
  out.push_back(static_cast<std::byte>(
      (row.went_back ? flag_went_back : 0) | (row.topic_deleted ? flag_topic_deleted : 0) |
      (row.epoch_change == EpochChange::rise ? flag_epoch_rose : 0) |
      (row.epoch_change == EpochChange::leap ? flag_epoch_leapt : 0) | (row.log_replaced ? flag_log_replaced : 0) |
      (row.repeat_unchecked ? flag_repeat_unchecked : 0)));
  append_spans(row.delivered, out);
}

bool take_delivered(Bytes rest, StreamRow& row) {
  row.delivered.clear();
  if (rest.empty()) {  // of version 0.3, which knew only the last event
    const Acknowledged& last = row.acknowledged;
    if (last.any() && last.last_index.value() >= 0)
      row.delivered.push_back({no_producer, EventIndex{0}, last.last_index, WallMillis{-1}, row.floor, last.offset});
    return true;
  }
  const auto flags = std::to_integer<std::uint8_t>(rest.front());
  row.went_back = (flags & flag_went_back) != 0;
  if (row.went_back && !row.acknowledged.any())
    row.intact_epoch = LeaderEpoch{std::exchange(row.acknowledged.first_sequence, Sequence{0}).value() - 1};
  row.topic_deleted = (flags & flag_topic_deleted) != 0;
  if ((flags & flag_epoch_rose) != 0) row.epoch_change = EpochChange::rise;
  if ((flags & flag_epoch_leapt) != 0) row.epoch_change = EpochChange::leap;
  row.log_replaced = (flags & flag_log_replaced) != 0;
  row.repeat_unchecked = (flags & flag_repeat_unchecked) != 0;
  return take_spans(rest.subspan(1), row.delivered);
}

bool add_older_spans(std::vector<StreamRow>& streams, StreamId stream, std::int64_t number, Bytes bytes) {
  const auto row = std::ranges::find(streams, stream, &StreamRow::id);
  std::vector<DeliveredSpan> older;
  if (row == streams.end() || !take_spans(bytes, older) || older.size() != spans_in_a_row) return false;
  const std::size_t at = std::min(static_cast<std::size_t>(number) * spans_in_a_row, row->delivered.size());
  row->delivered.insert(row->delivered.begin() + static_cast<std::ptrdiff_t>(at), older.begin(), older.end());
  return true;
}

template <class Row>
Buffer encode(const Row& row) {
  Buffer out;
  wire::Encoder encoder(out, 0, false);
  describe(encoder, row_version, row, row);
  if constexpr (std::is_same_v<Row, StreamRow>)
    if (row.acknowledged.any() || row.went_back || !row.delivered.empty()) append_delivered(row, out);
  return out;
}

template <class Row>
bool decode(Bytes bytes, Row& row) {
  wire::Decoder decoder(bytes, 0, false);
  std::int8_t version = 0;
  describe(decoder, version, row, row);
  if (!decoder.ok() || version != row_version) return false;
  if constexpr (std::is_same_v<Row, StreamRow>) return take_delivered(decoder.rest(), row);
  return decoder.left() == 0;
}

template <class Row, class Key>
bool add(std::vector<Row>& to, Bytes bytes, Key set_key) {
  Row row;
  if (!decode(bytes, row)) return false;
  set_key(row);
  to.push_back(std::move(row));
  return true;
}

}  // namespace

Buffer encode_row(const MetaRow& row) { return encode(row); }
// While the log has gone back no batch counts as acknowledged, so the row has a free field that older versions ignore.
Buffer encode_row(const StreamRow& row) {
  if (!row.went_back) return encode(row);
  StreamRow stored = row;
  stored.acknowledged.first_sequence = Sequence{row.intact_epoch.value() + 1};
  return encode(stored);
}
Buffer encode_row(const OriginRow& row) { return encode(row); }
Buffer encode_row(const GapRow& row) { return encode(row); }
Buffer encode_row(const ProducerRow& row) { return encode(row); }
Buffer encode_row(const BatchRow& row) { return encode(row); }
bool decode_row(Bytes bytes, MetaRow& row) { return decode(bytes, row); }
bool decode_row(Bytes bytes, StreamRow& row) { return decode(bytes, row); }
bool decode_row(Bytes bytes, OriginRow& row) { return decode(bytes, row); }
bool decode_row(Bytes bytes, GapRow& row) { return decode(bytes, row); }
bool decode_row(Bytes bytes, ProducerRow& row) { return decode(bytes, row); }
bool decode_row(Bytes bytes, BatchRow& row) { return decode(bytes, row); }

StreamRows encode_apart(StreamRow row) {
  StreamRows rows;
  std::span<const DeliveredSpan> rest = row.delivered;
  for (; rest.size() >= spans_in_a_row; rest = rest.subspan(spans_in_a_row))
    append_spans(rest.first(spans_in_a_row), rows.spans.emplace_back());
  row.delivered.erase(row.delivered.begin(), row.delivered.end() - std::ssize(rest));
  rows.stream = encode(row);
  return rows;
}

bool add_state_row(Persisted& to, std::int64_t kind, StreamId stream, std::int64_t id, Bytes bytes) {
  switch (static_cast<StateKind>(kind)) {
    case StateKind::meta: return decode(bytes, to.meta);
    case StateKind::stream: return add(to.streams, bytes, [&](StreamRow& row) { row.id = stream; });
    case StateKind::origin:
      return add(to.origins, bytes, [&](OriginRow& row) {
        row.stream = stream;
        row.origin = ProducerId{id};
      });
    case StateKind::producer:
      return add(to.producers, bytes, [&](ProducerRow& row) {
        row.stream = stream;
        row.id = ProducerId{id};
      });
    case StateKind::gap: return add(to.gaps, bytes, [&](GapRow& row) { row.index = EventIndex{id}; });
    case StateKind::spans: return add_older_spans(to.streams, stream, id, bytes);
  }
  return false;
}

}  // namespace edgelog::agent
