#include "edge-agent/agent/mapping_lists.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "edge-agent/agent/json_text.h"

namespace edgelog::agent {
namespace {

struct PositionFinder {
  void path(std::string_view name) {
    const std::string dotted = dotted_path(name) + '.';
    for (std::size_t dot = dotted.find('.'); dot + 1 < dotted.size(); dot = dotted.find('.', dot + 1)) {
      std::size_t position = 0;
      const auto [end, error] = std::from_chars(&dotted[dot + 1], &dotted.back(), position);
      if (error == std::errc{} && *end == '.') found.insert(position);
    }
  }
  void paths(const std::vector<std::string>& names) {
    for (const std::string& name : names) path(name);
  }
  void event(const EventRule& rule) {
    paths(rule.stream.fields());
    paths(rule.has);
    paths(rule.any);
    paths(rule.unless);
    for (const Template& sensor : rule.sensor) paths(sensor.fields());
    for (const auto& [field, texts] : rule.like) path(field);
    for (const auto& [field, texts] : rule.when) path(field);
    for (const ValueRule& value : rule.value) {
      paths({value.field, value.or_field});
      paths(value.with);
      paths(value.text.fields());
      paths(value.from.fields());
    }
  }
  std::set<std::size_t> found;
};

}  // namespace

std::vector<std::size_t> named_positions(const Mapping& mapping) {
  PositionFinder finder;
  finder.paths(mapping.time.fields);
  for (const auto& fields : mapping.time.or_fields) finder.paths(fields);
  finder.paths({mapping.source.number, mapping.source.incarnation, mapping.source.previous});
  for (const IdentityRule& identity : mapping.identities)
    for (const auto* fields : {&identity.has, &identity.any, &identity.fields}) finder.paths(*fields);
  finder.paths(mapping.source.name.fields());
  for (const TopicRule& topic : mapping.topics) {
    finder.paths({topic.inside, topic.each});
    finder.paths(topic.device.fields());
    for (const Template& device : topic.or_device) finder.paths(device.fields());
    for (const EventRule& event : topic.events) finder.event(event);
  }
  return {finder.found.begin(), finder.found.end()};
}

const JsonField* list_of_messages(const TopicRule& rule, const JsonObject& payload) {
  if (!rule.takes_lists()) return nullptr;
  const JsonField* list =
      payload.bare ? &payload.fields.front() : payload.find(rule.each.empty() ? rule.inside : rule.each);
  return list != nullptr && list->kind == JsonKind::array ? list : nullptr;
}

Envelope::Envelope(const TopicRule& rule, const JsonObject& payload, const JsonField& list)
    : rule_(rule), list_(list.raw) {
  for (const JsonField& field : payload.fields) {
    const bool holds_list =
        field.raw.data() <= list.raw.data() && list.raw.data() < field.raw.data() + field.raw.size();
    if (holds_list) continue;
    const std::string_view raw = keep(field.raw);
    const std::string_view text = field.kind == JsonKind::string ? keep(field.text) : raw;
    around_.fields.push_back({keep(field.name), keep(field.raw_name), raw, text, field.kind, 1});
  }
}

void Envelope::add_envelope_fields(JsonObject& element, std::size_t position) {
  element.outer = nullptr;
  element.bare = false;
  if (!rule_.split.empty() && element.find(rule_.split) == nullptr) {
    position_ = std::to_string(position);
    element.fields.insert(element.fields.begin(),
                          {rule_.split, rule_.split_raw, position_, position_, JsonKind::number, /*depth=*/1});
  }
  for (const std::string& name : rule_.common) {
    const JsonField* field = around_.find(name);
    if (field != nullptr && !field->raw_name.empty() && element.find(name) == nullptr) element.fields.push_back(*field);
  }
  element.outer = &around_;
}

}  // namespace edgelog::agent
