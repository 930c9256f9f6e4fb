#include "edge-agent/adapters/log/log_times.h"

#include <utility>

#include "common/wire/codec.h"

namespace edgelog::agent {
namespace {

void visit_fields(auto& v, auto&... fields) { (v.field(fields), ...); }

void describe_clock(auto& v, auto& c) {
  visit_fields(v, c.boot, c.known, c.confirmed, c.base, c.wall_base, c.checked_ms);
}

void describe_span(auto& v, auto& s) {
  visit_fields(v, s.stream, s.origin, s.first, s.end, s.boot, s.base, s.solved);
  visit_fields(v, s.correction.shift_ms, s.correction.from, s.correction.to);
}

void describe_erasure(auto& v, auto& e) { visit_fields(v, e.stream, e.at); }

void describe_borrowed_range(auto& v, auto& l) { visit_fields(v, l.stream, l.first, l.end); }

// Version 0.8 has appended these and the borrowed ranges.
void describe_bounds(auto& v, auto& row) {
  visit_fields(v, row.clock.server_agreed, row.clock.last_known);
  for (auto& span : row.spans) v.field(span.earliest);
}

Buffer encode_times(const TimesRow& row) {
  Buffer out;
  wire::Encoder encoder(out, 0, false);
  describe_clock(encoder, row.clock);
  encoder.field(static_cast<std::int32_t>(row.spans.size()));
  for (const UndatedSpan& span : row.spans) describe_span(encoder, span);
  encoder.field(static_cast<std::int32_t>(row.erasures.size()));
  for (const HeededErasure& erasure : row.erasures) describe_erasure(encoder, erasure);
  describe_bounds(encoder, row);
  encoder.field(static_cast<std::int32_t>(row.borrowed_ranges.size()));
  for (const BorrowedRange& range : row.borrowed_ranges) describe_borrowed_range(encoder, range);
  return out;
}

// Later versions may append fields.
bool decode_times(Bytes bytes, TimesRow& row) {
  wire::Decoder decoder(bytes, 0, false);
  describe_clock(decoder, row.clock);
  std::int32_t count = 0;
  for (decoder.field(count); count > 0 && decoder.ok(); --count) describe_span(decoder, row.spans.emplace_back());
  for (decoder.field(count); count > 0 && decoder.ok(); --count) describe_erasure(decoder, row.erasures.emplace_back());
  row.clock.server_agreed = row.clock.confirmed;
  if (decoder.left() == 0) return decoder.ok();
  describe_bounds(decoder, row);
  for (decoder.field(count); count > 0 && decoder.ok(); --count)
    describe_borrowed_range(decoder, row.borrowed_ranges.emplace_back());
  return decoder.ok();
}

}  // namespace

Status write_times(Database& database, const TimesRow& row) {
  TRY(database.execute("CREATE TABLE IF NOT EXISTS times (id INTEGER PRIMARY KEY, row BLOB, crc INTEGER)"));
  auto put = TAKE(database.prepare("INSERT OR REPLACE INTO times VALUES (1, ?1, row_crc(?1))"));
  const Buffer bytes = encode_times(row);
  return put.bind(1, Bytes(bytes)).run();
}

Status read_times(Database& database, TimesRow& out) {
  const auto exists = TAKE(database.pragma("SELECT count(*) FROM sqlite_master WHERE name = 'times'"));
  if (exists == 0) return Ok{};
  auto select = TAKE(database.prepare("SELECT row, crc = row_crc(row) FROM times"));
  const auto found = TAKE(select.step());
  TimesRow row;
  if (!found || select.integer(1) == 0 || !decode_times(select.blob(0), row))
    return Error{Code::corrupt, "log: a malformed row in table times"};
  out = std::move(row);
  return Ok{};
}

}  // namespace edgelog::agent
