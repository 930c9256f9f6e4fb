#include "edge-agent/mapping/mapping_lists.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "common/text/strings.h"
#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {
namespace {

void append_names(std::vector<std::string>& all, const std::vector<std::string>& more) {
  all.insert(all.end(), more.begin(), more.end());
}

void append_fields_of(const EventRule& rule, std::vector<std::string>& all) {
  append_names(all, rule.stream.fields());
  append_names(all, rule.has);
  append_names(all, rule.any);
  for (const Template& sensor : rule.sensor) append_names(all, sensor.fields());
  for (const auto& [field, texts] : rule.like) all.push_back(field);
  for (const auto& [field, texts] : rule.when) all.push_back(field);
  for (const ValueRule& value : rule.value) {
    append_names(all, {value.field, value.or_field, value.unit_field});
    append_names(all, value.with);
    append_names(all, value.text.fields());
    append_names(all, value.from.fields());
  }
}

void add_positions(const std::vector<std::string>& names, std::set<std::size_t>& found) {
  for (const std::string& name : names) {
    const std::vector<std::string> parts = text::split(dotted_path(name), '.');
    for (std::size_t i = 1; i < parts.size(); ++i) {
      const char* const last = parts[i].data() + parts[i].size();
      std::size_t position = 0;
      const auto [end, error] = std::from_chars(parts[i].data(), last, position);
      if (error == std::errc{} && end == last) found.insert(position);
    }
  }
}

bool holds(const JsonField& field, const JsonField& list) {
  return field.raw.data() <= list.raw.data() && list.raw.data() < field.raw.data() + field.raw.size();
}

}  // namespace

std::vector<std::string> message_fields(const Mapping& mapping, const TopicRule& rule) {
  const TimeRule& time = rule.time ? *rule.time : mapping.time;
  std::vector<std::string> all{rule.inside, rule.each, mapping.source.number, mapping.source.incarnation,
                               mapping.source.previous};
  append_names(all, time.fields);
  for (const auto& fields : time.or_fields) append_names(all, fields);
  for (const IdentityRule& identity : mapping.identities)
    for (const auto* fields : {&identity.has, &identity.any, &identity.fields}) append_names(all, *fields);
  append_names(all, mapping.source.name.fields());
  append_names(all, rule.device.fields());
  for (const Template& device : rule.or_device) append_names(all, device.fields());
  return all;
}

std::vector<std::string> event_fields(const TopicRule& rule) {
  std::vector<std::string> all;
  for (const EventRule& event : rule.events) append_fields_of(event, all);
  return all;
}

std::vector<std::size_t> named_positions(const Mapping& mapping) {
  std::set<std::size_t> found;
  for (const TopicRule& topic : mapping.topics) {
    add_positions(message_fields(mapping, topic), found);
    add_positions(event_fields(topic), found);
    for (const EventRule& event : topic.events) add_positions(event.unless, found);
  }
  return {found.begin(), found.end()};
}

const JsonField* list_of_messages(const TopicRule& rule, const JsonObject& payload) {
  if (!rule.takes_lists()) return nullptr;
  const JsonField* list =
      payload.bare ? &payload.fields.front() : payload.find(rule.each.empty() ? rule.inside : rule.each);
  return list != nullptr && list->kind == JsonKind::array ? list : nullptr;
}

AroundList around_list(const JsonObject& payload, const JsonField& list) {
  if (payload.bare) return {"[", "]"};
  AroundList around{"{", {}};
  std::string* text = &around.before;
  for (const JsonField& field : payload.fields) {
    if (field.depth > 1) continue;
    text->append(*text == "{" ? "" : ",").append(field.raw_name).append(1, ':');
    if (!holds(field, list)) {
      *text += field.raw;
      continue;
    }
    const auto at = static_cast<std::size_t>(list.raw.data() - field.raw.data());
    *text += field.raw.substr(0, at + 1);
    text = &(around.after = field.raw.substr(at + list.raw.size() - 1));
  }
  *text += '}';
  return around;
}

Envelope::Envelope(const TopicRule& rule, const JsonObject& payload, const JsonField& list)
    : rule_(rule), list_(list.raw) {
  for (const JsonField& field : payload.fields) {
    if (holds(field, list)) continue;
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
