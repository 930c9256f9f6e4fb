#include "edge-agent/agent/mapping_options.h"

#include <fmt/format.h>

#include "edge-agent/agent/mapping_secrets.h"
#include "edge-agent/agent/payload_charset.h"
#include "edge-agent/agent/translator.h"

namespace edgelog::agent {
namespace {

std::string_view first_level(std::string_view topic) { return topic.substr(0, topic.find('/')); }

// The word with which all patterns that make events begin. It is empty if they differ, or begin with a name.
std::string own_base_topic(const Mapping& mapping) {
  std::string_view base;
  for (const TopicRule& rule : mapping.topics) {
    if (rule.ignore || rule.pattern.text() == line_topic) continue;
    const std::string_view first = first_level(rule.pattern.text());
    if (first.starts_with('{') || (!base.empty() && first != base)) return {};
    base = first;
  }
  return std::string(base);
}

std::string moved_topic(const std::string& topic, const std::string& from, const std::string& to) {
  if (topic.empty() || topic == line_topic) return topic;
  if (from.empty()) return to + '/' + topic;
  return first_level(topic) == from ? to + topic.substr(from.size()) : topic;
}

Status set_base_topic(std::string base, Mapping& mapping) {
  const Error wrong{Code::invalid,
                    fmt::format(R"(base_topic: a topic without wildcards, such as "home/z2m", not '{}')", base)};
  if (base.ends_with("/#")) base.pop_back();
  if (base.ends_with('/')) base.pop_back();
  if (base.find('{') != std::string::npos || !TopicPattern::parse(base)) return wrong;
  if (mapping.entities.used()) {
    mapping.entities.statestream = base;
    return Ok{};
  }
  const std::string own = own_base_topic(mapping);
  for (TopicRule& rule : mapping.topics) {
    auto pattern = TopicPattern::parse(moved_topic(rule.pattern.text(), own, base));
    if (!pattern) return wrong;
    rule.pattern = std::move(*pattern);
  }
  // Home Assistant's status stays where it is, whatever the base topic of its states.
  if (!mapping.device_classes && !mapping.hub.topic.empty()) {
    mapping.hub.topic = moved_topic(mapping.hub.topic, own, base);
    mapping.hub.name = base;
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
