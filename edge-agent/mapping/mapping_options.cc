#include "edge-agent/mapping/mapping_options.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/strings.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/payload_charset.h"
#include "edge-agent/mapping/translator.h"

namespace edgelog::agent {
namespace {

// With the slash before it, if there is one.
std::string_view first_level(std::string_view topic) { return topic.substr(0, topic.find('/', 1)); }

// The word with which all patterns that make events begin. It is empty if they differ, or begin with a name.
std::string own_base_topic(const Mapping& mapping) {
  std::string_view base;
  for (const TopicRule& rule : mapping.topics) {
    if (rule.ignore || rule.pattern.text() == line_topic) continue;
    const std::string_view first = first_level(rule.pattern.text());
    if (first.find('{') != std::string_view::npos || (!base.empty() && first != base)) return {};
    base = first;
  }
  return std::string(base);
}

std::string moved_topic(const std::string& topic, const std::string& from, const std::string& to) {
  if (topic.empty() || topic == line_topic) return topic;
  if (from.empty()) return to + (topic.starts_with('/') ? "" : "/") + topic;
  return first_level(topic) == from ? to + topic.substr(from.size()) : topic;
}

std::string with_levels(std::string full_topic, std::string_view prefix, std::string_view device) {
  full_topic.replace(full_topic.find("%prefix%"), std::string_view("%prefix%").size(), prefix);
  return full_topic.replace(full_topic.find("%topic%"), std::string_view("%topic%").size(), device);
}

// Tasmota's patterns are PREFIX/DEVICE/REST. False: this is none of them.
bool apply_full_topic(const std::string& full_topic, TopicRule& rule) {
  const std::string usual = rule.pattern.text();
  std::string_view rest = usual;
  const std::string_view prefix = text::take_until(rest, '/'), device = text::take_until(rest, '/');
  if (!fits_any({"tele", "stat", "cmnd"}, prefix) || device.empty()) return false;
  const auto moved = [&](std::string_view levels) {
    return TopicPattern::parse(
        fmt::format("{}/{}", with_levels(full_topic, prefix, levels), rest.empty() ? "{last_level}" : rest));
  };
  auto pattern = moved(device);
  if (!pattern) return false;
  rule.pattern = std::move(*pattern);
  if (rule.filters.empty()) return true;
  rule.filters = {rule.pattern.filter()};
  if (!device.ends_with("...}") || full_topic.ends_with("%topic%")) return true;
  // A `#` in the device's place would bring all topics of the server. The Zigbee bridge may add two levels.
  rule.filters.clear();
  for (const char* levels :
       {"{first_level}", "{first_level}/{second_level}", "{first_level}/{second_level}/{third_level}"})
    if (const auto exact = moved(levels)) rule.filters.push_back(exact->filter());
  return true;
}

Status set_full_topic(const std::string& full_topic, Mapping& mapping) {
  const std::vector<std::string> levels = text::split(full_topic, '/');
  bool applied = false;
  if (std::ranges::count(full_topic, '%') == 4 && listed(levels, "%prefix%") && listed(levels, "%topic%"))
    for (TopicRule& rule : mapping.topics) applied = apply_full_topic(full_topic, rule) || applied;
  if (applied) return Ok{};
  return Error{Code::invalid,
               fmt::format("base_topic: a mapping for Tasmota, and a FullTopic with the levels %topic% and "
                           "%prefix% and no other token, not '{}'",
                           full_topic)};
}

bool is_plain_topic(const std::string& topic) {
  const bool has_empty_level = topic.ends_with('/') || topic.find("//") != std::string::npos;
  return !has_empty_level && topic.find('{') == std::string::npos && TopicPattern::parse(topic);
}

Status set_base_topic(std::string base, Mapping& mapping) {
  const Error wrong{Code::invalid,
                    fmt::format(R"(base_topic: a topic without wildcards, such as "home/z2m", not '{}')", base)};
  if (base.ends_with("/#")) base.pop_back();
  if (base.ends_with('/')) base.pop_back();
  if (!is_plain_topic(base)) return wrong;
  if (fits_any({"*%prefix%*", "*%topic%*"}, base)) return set_full_topic(base, mapping);
  if (mapping.entities.used()) {
    mapping.entities.statestream = base;
    return Ok{};
  }
  const std::string own = own_base_topic(mapping);
  for (TopicRule& rule : mapping.topics) {
    auto pattern = TopicPattern::parse(moved_topic(rule.pattern.text(), own, base));
    if (!pattern) return wrong;
    rule.pattern = std::move(*pattern);
    if (!rule.filters.empty()) rule.filters = {rule.pattern.filter()};
  }
  // Home Assistant's status stays where it is, whatever the base topic of its states.
  if (!mapping.device_classes && !mapping.hub.topic.empty()) {
    mapping.hub.topic = moved_topic(mapping.hub.topic, own, base);
    mapping.hub.name = base.substr(base.starts_with('/') ? 1 : 0);
  }
  mapping.republished.topic = moved_topic(mapping.republished.topic, own, base);
  mapping.models.list_topic = moved_topic(mapping.models.list_topic, own, base);
  return Ok{};
}

}  // namespace

Status apply_options(const MappingOptions& options, Mapping& mapping) {
  if (options.hide_secrets) add_common_secrets(mapping.secrets);
  if (!options.charset.empty()) {
    if (!is_known_charset(options.charset))
      return Error{Code::invalid, fmt::format("charset: {}, not '{}'", expected_charset, options.charset)};
    mapping.charset = options.charset;
  }
  return options.base_topic.empty() ? Ok{} : set_base_topic(options.base_topic, mapping);
}

}  // namespace edgelog::agent
