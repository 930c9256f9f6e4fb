#include "ops/model/event.h"

#include <fmt/core.h>

#include "common/text/utf8.h"
#include "common/uplink/names.h"
#include "ops/model/building.h"

namespace edgelog::ops {
namespace {

bool asks_for_prefix(const Filter& filter) {
  return !filter.whole_key && (filter.key.empty() || filter.key.ends_with('*') || filter.key.ends_with('/'));
}

}  // namespace

bool EventView::is_fence() const { return !record.value && record::find_header(record, uplink::header_fence); }

Event copy_event(const EventView& view, std::size_t bytes_max) {
  Event event{view.partition, view.offset, view.time_ms};
  event.value_bytes = view.value().size();
  event.held_bytes = sizeof event;
  const auto keep = [&](std::optional<Bytes> bytes) -> std::optional<std::string> {
    if (!bytes) return std::nullopt;
    std::string_view kept = as_text(*bytes).substr(0, bytes_max);
    if (kept.size() < bytes->size()) {
      event.truncated = true;
      // Half a character at the end would make text look binary.
      if (const std::size_t valid = text::valid_utf8(kept); kept.size() - valid < 4) kept = kept.substr(0, valid);
    }
    event.held_bytes += sizeof(std::string) + kept.size();
    return std::string(kept);
  };
  event.key = keep(view.record.key);
  event.value = keep(view.record.value);
  const std::size_t without_headers = event.held_bytes;
  record::HeaderReader headers(view.record);
  for (record::HeaderView header; headers.next(header);) {
    if (event.held_bytes - without_headers > bytes_max) {
      event.truncated = true;
      break;
    }
    auto value = keep(header.value);
    if (header.key == uplink::header_origin && header.value)
      if (const auto mark = uplink::decode_origin(*header.value))
        value = fmt::format("{}:{}", mark->origin.value(), mark->index.value());
    event.headers.emplace_back(keep(as_bytes(header.key)).value_or(""), std::move(value));
  }
  return event;
}

std::string_view Filter::key_start() const {
  return std::string_view(key).substr(0, key.size() - (!whole_key && key.ends_with('*') ? 1 : 0));
}

std::string_view Filter::key_path() const {
  if (!asks_for_prefix(*this)) return key;
  const std::size_t slash = key.rfind('/');
  return std::string_view(key).substr(0, slash == std::string::npos ? 0 : slash);
}

bool Filter::has_key(std::string_view other) const {
  if (whole_key) return other == key;
  return asks_for_prefix(*this) ? other.starts_with(key_start()) : is_key_of(key, other);
}

bool Filter::matches(const EventView& event) const {
  if (event.time_ms < from_ms || event.time_ms >= to_ms) return false;
  if (!has_key(event.key())) return false;
  return text.is_in(event.value()) || text.is_in(event.key());
}

}  // namespace edgelog::ops
