// The transactions' part of a producer snapshot: docs/internals/formats.md, "Transactions".
#include "cloud-broker/producers/transactions.h"
#include "common/wire/codec.h"

namespace edgelog::broker {
namespace {

constexpr auto row_fields = [](auto& v, auto&... field) { (v.field(field), ...); };
constexpr auto open_row = [](auto& v, auto& row) {
  row_fields(v, row.first, row.second.first, row.second.epoch, row.second.timestamp);
};
constexpr auto ending_row = [](auto& v, auto& row) { row_fields(v, row.first, row.second); };
constexpr auto aborted_row = [](auto& v, auto& row) {
  row_fields(v, row.producer, row.first, row.marker, row.oldest_open);
};
constexpr auto marker_row = [](auto& v, auto& row) {
  auto& last = row.second;
  row_fields(v, row.first, last.offset, last.decision, last.epoch, last.coordinator_epoch, last.timestamp);
};

void write_rows(wire::Encoder& out, const auto& rows, const auto& describe) {
  out.field(static_cast<std::uint32_t>(rows.size()));
  for (const auto& row : rows) describe(out, row);
}

// Row by row, since a snapshot may hold more than the decoder allows for the arrays of a request.
template <class Row>
void read_rows(wire::Decoder& in, auto& rows, const auto& describe) {
  std::uint32_t count = 0;
  for (in.field(count); count > 0 && in.ok(); --count) {
    Row row;
    describe(in, row);
    rows.insert(rows.end(), row);
  }
}

}  // namespace

void Transactions::encode(Buffer& out) const {
  wire::Encoder encoder(out, 0, false);
  write_rows(encoder, open_, open_row);
  write_rows(encoder, ending_, ending_row);
  write_rows(encoder, remembered(), aborted_row);
  write_rows(encoder, markers_, marker_row);
}

std::optional<Transactions> Transactions::decode(Bytes bytes) {
  wire::Decoder decoder(bytes, 0, false);
  Transactions read;
  read_rows<std::pair<ProducerId, OpenTransaction>>(decoder, read.open_, open_row);
  read_rows<std::pair<Offset, Offset>>(decoder, read.ending_, ending_row);
  read_rows<AbortedRange>(decoder, read.aborted_, aborted_row);
  read_rows<std::pair<ProducerId, LastMarker>>(decoder, read.markers_, marker_row);
  if (!decoder.ok() || decoder.left() > 0) return std::nullopt;
  for (const auto& [producer, transaction] : read.open_) read.open_firsts_.insert(transaction.first);
  return read;
}

}  // namespace edgelog::broker
