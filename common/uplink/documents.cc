#include "common/uplink/documents.h"

#include <algorithm>
#include <vector>

namespace edgelog::uplink {
namespace {

constexpr std::string_view stamp_property = "is";  // RUN,REPORT[,ORDER]
constexpr std::string_view box_property = "box", goodbye_property = "stopped";
constexpr std::size_t stamp_bytes_max = 128;

}  // namespace

Buffer encode(Carried document) {
  Buffer out(1 + document.text.size(), static_cast<std::byte>(document.kind));
  std::ranges::copy(as_bytes(document.text), out.begin() + 1);
  return out;
}

std::optional<Carried> document_in(Bytes payload) {
  if (payload.empty()) return std::nullopt;
  const auto kind = static_cast<Document>(payload[0]);
  if (kind < Document::report_request || kind > Document::upgrade) return std::nullopt;
  return Carried{kind, as_text(payload.subspan(1))};
}

void add_stamp(Properties& properties, const Stamp& stamp) {
  std::string text = stamp.run + ',' + stamp.report;
  if (stamp.order) text.append(1, ',').append(*stamp.order);
  properties.emplace_back(stamp_property, std::move(text));
  if (!stamp.box.empty()) properties.emplace_back(box_property, stamp.box);
}

std::optional<Stamp> stamp_in(const Properties& properties) {
  const auto found = std::ranges::find(properties, stamp_property, &Properties::value_type::first);
  if (found == properties.end() || found->second.size() > stamp_bytes_max) return std::nullopt;
  std::vector<std::string> parts(1);
  for (const char c : found->second) {
    if (c == ',')
      parts.emplace_back();
    else
      parts.back() += c;
  }
  if (parts.size() < 2 || parts[0].empty()) return std::nullopt;
  Stamp stamp{parts[0], parts[1], parts.size() > 2 ? std::optional(parts[2]) : std::nullopt};
  const auto box = std::ranges::find(properties, box_property, &Properties::value_type::first);
  if (box != properties.end() && box->second.size() <= stamp_bytes_max) stamp.box = box->second;
  return stamp;
}

Properties goodbye_properties() { return {{std::string(goodbye_property), "1"}}; }

bool is_goodbye(const Properties& properties) {
  return std::ranges::count(properties, goodbye_property, &Properties::value_type::first) > 0;
}

}  // namespace edgelog::uplink
