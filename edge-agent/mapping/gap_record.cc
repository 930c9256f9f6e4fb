#include "edge-agent/mapping/gap_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "common/fleet/coverage_page.h"
#include "common/uplink/late_numbers.h"
#include "edge-agent/mapping/json.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t detail_max = 256;

void member(std::string& out, std::string_view name, std::string_view text) {
  if (out.size() > 1) out += ',';
  append_json_string(out, name);
  out += ':';
  append_json_string(out, text);
}
void member(std::string& out, std::string_view name, std::int64_t number) {
  if (out.size() > 1) out += ',';
  append_json_string(out, name);
  fmt::format_to(std::back_inserter(out), ":{}", number);
}

// At most `bytes` of it, and no half of a character.
std::string_view cut(std::string_view text, std::size_t bytes) {
  if (text.size() <= bytes) return text;
  while (bytes > 0 && (static_cast<unsigned char>(text[bytes]) & 0xc0) == 0x80) --bytes;
  return text.substr(0, bytes);
}

}  // namespace

// Ids are 63 bits wide and stand as text: a double would not hold them.
std::string gap_value(std::string_view agent, const Gap& gap) {
  std::string out = "{";
  member(out, "agent", agent);
  member(out, "reason", gap.reason);
  if (!gap.stream.empty()) {
    member(out, "stream", gap.stream);
    if (gap.origin != no_producer) member(out, "origin", fmt::format("{}", gap.origin.value()));
    if (gap.first.value() >= 0) member(out, "first", gap.first.value());
    if (gap.last.value() >= 0) member(out, "last", gap.last.value());
    if (gap.count > 0)
      member(out, gap.reason == fleet::missed_reason::queue_overflow ? "count_max" : "count", gap.count);
  }
  if (gap.first_time.value() >= 0) member(out, "first_ts", gap.first_time.value());
  if (gap.last_time.value() >= 0) member(out, "last_ts", gap.last_time.value());
  if (!gap.source.input.empty() || !gap.source.device.empty()) member(out, "input", gap.source.input);
  if (!gap.source.device.empty()) {
    member(out, "source", gap.source.device);
    member(out, "incarnation", gap.incarnation);
    const bool arrived = gap.reason == uplink::late_numbers_reason;
    if (gap.source_first >= 0) member(out, arrived ? "arrived_first" : "source_first", gap.source_first);
    if (gap.source_last >= 0) member(out, arrived ? "arrived_last" : "source_last", gap.source_last);
  }
  return out + "}";
}

std::string dead_letter_value(const DeadLetter& letter) {
  std::string out = "{";
  member(out, "agent", letter.agent);
  member(out, "reason", letter.reason);
  const std::string_view detail = cut(letter.detail, detail_max);  // a device may have made it as long as its payload
  if (!detail.empty() && is_utf8(detail)) member(out, "detail", detail);
  member(out, "input", letter.input);
  if (is_utf8(letter.topic)) member(out, "topic", letter.topic);
  member(out, "bytes", static_cast<std::int64_t>(std::max(letter.payload.size(), letter.whole_bytes)));
  if (letter.position > 0) member(out, "position", static_cast<std::int64_t>(letter.position));
  const Bytes kept = letter.payload.first(std::min(letter.payload.size(), dead_letter_payload_max));
  if (is_utf8(as_text(kept)))
    member(out, "payload", as_text(kept));
  else
    member(out, "payload_base64", base64(kept));
  return out + "}";
}

}  // namespace edgelog::agent
