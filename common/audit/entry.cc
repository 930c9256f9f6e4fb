#include "common/audit/entry.h"

#include <utility>
#include <vector>

#include "common/json/writer.h"
#include "common/text/numbers.h"

namespace edgelog::audit {
namespace {

constexpr std::size_t name_bytes_max = 300, sites_bytes_max = 1000;

constexpr std::pair<const char*, std::string Entry::*> text_members[] = {
    {"id", &Entry::id},           {"source", &Entry::source}, {"user", &Entry::user},
    {"address", &Entry::address}, {"action", &Entry::action}, {"topic", &Entry::topic},
    {"site", &Entry::site},       {"fields", &Entry::fields}, {"detail", &Entry::detail}};
constexpr std::pair<const char*, std::int64_t Entry::*> number_members[] = {
    {"time_ms", &Entry::time_ms}, {"from_ms", &Entry::from_ms}, {"to_ms", &Entry::to_ms}, {"count", &Entry::count}};

}  // namespace

std::string encode(const Entry& entry) {
  std::string out = R"({"v":1)";
  for (const auto& [name, member] : text_members) {
    const std::string_view value = entry.*member;
    if (value.empty()) continue;
    const std::size_t bytes_max = member == &Entry::detail ? detail_bytes_max
                                  : member == &Entry::site ? sites_bytes_max
                                                           : name_bytes_max;
    out.append(",\"").append(name).append("\":");
    json::append_string(out, value.substr(0, bytes_max));
  }
  for (const auto& [name, member] : number_members)
    if (entry.*member >= 0) out.append(",\"").append(name).append("\":").append(std::to_string(entry.*member));
  return out + '}';
}

std::optional<Entry> decode(json::Reader& reader, std::string_view text) {
  std::vector<json::Field> fields;
  reader.clear(text.size(), 1);
  if (!reader.read(text, fields)) return std::nullopt;
  Entry entry;
  for (const json::Field& field : fields) {
    for (const auto& [name, member] : text_members)
      if (field.name == name && field.value.kind == json::Kind::string) entry.*member = field.value.text;
    for (const auto& [name, member] : number_members)
      if (field.name == name) entry.*member = text::to_number<std::int64_t>(field.value.raw).value_or(entry.*member);
  }
  if (entry.action.empty()) return std::nullopt;
  return entry;
}

}  // namespace edgelog::audit
