#include "edge-agent/mapping/device_classes.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "common/base/log.h"
#include "common/text/strings.h"

namespace edgelog::agent {
namespace {

constexpr char class_note = 'd';
constexpr std::size_t class_sources_max = 5'000, class_source_bytes_max = 16 << 10;
constexpr std::size_t mute_sources_max = 20;
constexpr std::size_t unclassified_max = 5'000, unclassified_bytes_max = 16;
constexpr std::string_view binary_sensor_level = "/binary_sensor/", attribute_name = "device_class";

constexpr std::array<std::pair<std::string_view, std::string_view>, 5> alarm_by_class{
    {{"smoke", "smoke"},
     {"gas", "gas"},
     {"carbon_monoxide", "carbon_monoxide"},
     {"moisture", "water_leak"},
     {"tamper", "tamper"}}};

std::string_view alarm_of_class(std::string_view name) {
  const auto found = std::ranges::find_if(alarm_by_class, [&](const auto& one) { return one.first == name; });
  return found == alarm_by_class.end() ? std::string_view() : found->second;
}

// The settings of one entity. One of several in a message also has those of the message itself.
struct Entity {
  const JsonObject& payload;
  std::string prefix;

  std::string_view setting(std::string_view name, std::string_view abbreviation, std::string_view fallback = {}) const {
    for (const std::string_view within : {std::string_view(prefix), std::string_view()})
      for (const std::string_view key : {name, abbreviation})
        if (const JsonField* field = payload.find(std::string(within).append(key));
            field && field->kind != JsonKind::null)
          return field->text;
    return fallback;
  }

  std::string state_topic() const {
    std::string topic(setting("state_topic", "stat_t"));
    if (topic.starts_with('~')) return topic.replace(0, 1, setting("~", "~"));
    return topic.ends_with('~') ? topic.replace(topic.size() - 1, 1, setting("~", "~")) : topic;
  }
};

// The field that a template only selects, as {{ value_json.smoke }} does; empty: the whole payload. Nothing: it
// computes.
std::optional<std::string> selected_field(std::string_view value_template) {
  std::string text(value_template);
  std::erase_if(text, [](char c) { return c == ' ' || c == '\'' || c == '"' || c == ']'; });
  if (text.empty() || text == "{{value}}") return "";
  std::ranges::replace(text, '[', '.');
  constexpr std::string_view head = "{{value_json.", tail = "}}";
  if (!text.starts_with(head) || !text.ends_with(tail)) return std::nullopt;
  std::string name = text.substr(head.size(), text.size() - head.size() - tail.size());
  const auto plain = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '-'; };
  return !name.empty() && std::ranges::all_of(name, plain) ? std::optional(std::move(name)) : std::nullopt;
}

std::string encode_detector(std::string_view state_topic, const Detector& detector) {
  return InputNotes::entry(state_topic, detector.field) +
         InputNotes::entry(detector.alarm, detector.momentary ? "momentary" : "") +
         InputNotes::entry(detector.on, detector.off);
}

template <class Use>
void each_detector(std::string_view encoded, Use use) {
  std::string_view state_topic, field, alarm, manner, on, off;
  while (InputNotes::next_entry(encoded, state_topic, field) && InputNotes::next_entry(encoded, alarm, manner) &&
         InputNotes::next_entry(encoded, on, off))
    use(state_topic,
        Detector{std::string(alarm), std::string(field), std::string(on), std::string(off), !manner.empty()});
}

std::string encode_entity(std::string_view topic, const Entity& entity, bool& has_mute) {
  has_mute = has_mute || entity.setting("device_class", "dev_cla") == "heat";
  const std::string_view alarm = alarm_of_class(entity.setting("device_class", "dev_cla"));
  const std::string state_topic = entity.state_topic();
  if (alarm.empty() || state_topic.empty()) return {};
  const auto field = selected_field(entity.setting("value_template", "val_tpl"));
  if (!field) {
    has_mute = true;
    LOG(warning,
        "{} announces a detector whose value_template the agent cannot follow; see `edgelog device set --help`", topic);
    return {};
  }
  return encode_detector(
      state_topic,
      {std::string(alarm), *field, std::string(entity.setting("payload_on", "pl_on", "ON")),
       std::string(entity.setting("payload_off", "pl_off", "OFF")), !entity.setting("off_delay", "off_dly").empty()});
}

// A message for a whole device has its entities in `components`.
std::string encode_discovery(std::string_view topic, const JsonObject& payload, bool& has_mute) {
  if (topic.find(binary_sensor_level) != std::string_view::npos) return encode_entity(topic, {payload, ""}, has_mute);
  std::string encoded;
  for (const JsonField& field : payload.fields) {
    if (field.depth != 2 || !(field.name.starts_with("cmps.") || field.name.starts_with("components."))) continue;
    const Entity entity{payload, fmt::format("{}.", field.name)};
    if (entity.setting("platform", "p") == "binary_sensor") encoded += encode_entity(topic, entity, has_mute);
    if (encoded.size() > class_source_bytes_max) break;
  }
  return encoded;
}

std::string encode_attribute(std::string_view topic, const JsonObject& payload) {
  const std::string_view alarm = payload.bare ? alarm_of_class(payload.fields.front().text) : "";
  topic.remove_suffix(attribute_name.size());
  return alarm.empty() ? "" : encode_detector(fmt::format("{}state", topic), {std::string(alarm), "", "on", "off"});
}

}  // namespace

std::vector<std::string> DeviceClasses::filters() {
  return {"homeassistant/binary_sensor/+/config", "homeassistant/binary_sensor/+/+/config",
          "homeassistant/device/+/config", "homeassistant/device/+/+/config"};
}

bool DeviceClasses::is_discovery(std::string_view topic) {
  return topic.ends_with("/config") && (topic.find(binary_sensor_level) != std::string_view::npos ||
                                        topic.find("/device/") != std::string_view::npos);
}

bool DeviceClasses::is_attribute(std::string_view topic) {
  return topic.ends_with("/device_class") && topic.find(binary_sensor_level) != std::string_view::npos;
}

void DeviceClasses::learn(std::string_view topic, const JsonObject& payload) {
  bool has_mute = payload.bare && payload.fields.front().text == "heat";
  std::string encoded =
      is_attribute(topic) ? encode_attribute(topic, payload) : encode_discovery(topic, payload, has_mute);
  const auto known = by_source_.find(topic);
  const bool exceeds = encoded.size() > class_source_bytes_max ||
                       (!encoded.empty() && known == by_source_.end() && by_source_.size() >= class_sources_max);
  mute_.erase(std::string(topic));
  if ((has_mute || exceeds) && mute_.size() < mute_sources_max) mute_.emplace(topic);
  if (known == by_source_.end() ? encoded.empty() : known->second == encoded) return;
  if (exceeds) {
    LOG(warning, "{} announces detectors beyond the limits of an input ({} messages of {} bytes); they raise no alarm",
        topic, class_sources_max, class_source_bytes_max);
    return;
  }
  changes_ += InputNotes::entry(fmt::format("{}{}", class_note, topic), encoded);
  replace(topic, std::move(encoded));
}

void DeviceClasses::replace(std::string_view topic, std::string encoded) {
  if (const auto known = by_source_.find(topic); known != by_source_.end()) {
    each_detector(known->second, [&](std::string_view state_topic, const Detector& detector) {
      const auto all = by_state_topic_.find(state_topic);
      all->second.erase(std::ranges::find(all->second, detector));
      if (all->second.empty()) by_state_topic_.erase(all);
    });
    by_source_.erase(known);
  }
  each_detector(encoded, [&](std::string_view state_topic, const Detector& detector) {
    by_state_topic_[std::string(state_topic)].push_back(detector);
    auto last = unclassified_.extract(std::string(state_topic));
    if (last && detector.field.empty() && text::lower_case(last.mapped()) == text::lower_case(detector.on))
      missed_.emplace(std::move(last.key()), std::move(last.mapped()));
  });
  if (!encoded.empty()) by_source_.emplace(topic, std::move(encoded));
}

std::span<const Detector> DeviceClasses::find(std::string_view state_topic) const {
  const auto found = by_state_topic_.find(state_topic);
  return found == by_state_topic_.end() ? std::span<const Detector>() : found->second;
}

void DeviceClasses::remember(std::string_view state_topic, std::string_view payload) {
  if (!state_topic.ends_with("/state") || state_topic.find(binary_sensor_level) == std::string_view::npos) return;
  if (by_state_topic_.contains(state_topic)) return;
  if (unclassified_.size() >= unclassified_max) unclassified_.erase(unclassified_.begin());
  unclassified_[std::string(state_topic)] = payload.size() <= unclassified_bytes_max ? payload : "";
}

void DeviceClasses::restore(const InputNotes& notes) {
  for (const auto& [key, value] : notes.values())
    if (key.starts_with(class_note)) replace(std::string_view(key).substr(1), value);
}

}  // namespace edgelog::agent
