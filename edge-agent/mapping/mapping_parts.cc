#include "edge-agent/mapping/mapping_parts.h"

#include <algorithm>

#include "edge-agent/core/inputs.h"

namespace edgelog::agent {
namespace {

std::size_t end_of(const std::vector<JsonField>& fields, std::size_t at) {
  std::size_t end = at + 1;
  while (end < fields.size() && fields[end].depth > fields[at].depth) ++end;
  return end;
}

// Appends the members of the object `fields[at]`, under their names within it.
void append_members(const std::vector<JsonField>& fields, std::size_t at, JsonObject& out) {
  const std::size_t prefix = fields[at].name.size() + 1, end = end_of(fields, at);
  for (std::size_t i = at + 1; i < end; ++i) {
    JsonField& member = out.fields.emplace_back(fields[i]);
    member.name = member.name.size() > prefix ? member.name.substr(prefix) : std::string_view{};
    member.depth -= fields[at].depth;
  }
}

bool is_common(const TopicRule& rule, const JsonField& field) {
  return std::find(rule.common.begin(), rule.common.end(), field.name) != rule.common.end();
}

}  // namespace

std::vector<JsonObject> parts_of(const TopicRule& rule, const JsonObject& payload) {
  JsonObject base = payload;
  if (const JsonField* inside = rule.inside.empty() ? nullptr : payload.find(rule.inside);
      inside != nullptr && inside->kind == JsonKind::object) {
    base.fields.clear();
    append_members(payload.fields, static_cast<std::size_t>(inside - payload.fields.data()), base);
    // Such as a unit that stands beside the object, and holds for all in it.
    for (const JsonField& field : payload.fields)
      if (field.depth == 1 && field.kind < JsonKind::array && is_common(rule, field) &&
          base.find(field.name) == nullptr)
        base.fields.push_back(field);
  }
  if (rule.split.empty()) return {base};
  std::vector<JsonObject> parts;
  JsonObject common, others;
  const auto& fields = base.fields;
  for (std::size_t at = 0; at < fields.size(); at = end_of(fields, at)) {
    if (is_common(rule, fields[at])) {
      common.fields.insert(common.fields.end(), fields.begin() + static_cast<std::ptrdiff_t>(at),
                           fields.begin() + static_cast<std::ptrdiff_t>(end_of(fields, at)));
    } else if (fields[at].kind != JsonKind::object) {
      others.fields.insert(others.fields.end(), fields.begin() + static_cast<std::ptrdiff_t>(at),
                           fields.begin() + static_cast<std::ptrdiff_t>(end_of(fields, at)));
    } else if (end_of(fields, at) > at + 1) {  // an empty one says nothing
      JsonField name{rule.split, rule.split_raw, fields[at].raw_name, fields[at].name, JsonKind::string, 1};
      parts.emplace_back().fields.push_back(name);
      append_members(fields, at, parts.back());
    }
  }
  if (!others.fields.empty() || parts.empty()) parts.push_back(std::move(others));
  if (parts.size() > events_per_message_max) return {base};
  for (JsonObject& part : parts) part.fields.insert(part.fields.end(), common.fields.begin(), common.fields.end());
  return parts;
}

}  // namespace edgelog::agent
