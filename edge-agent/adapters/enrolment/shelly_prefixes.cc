#include "edge-agent/adapters/enrolment/shelly_prefixes.h"

#include <fmt/format.h>

#include <algorithm>

#include "edge-agent/mapping/mapping_file.h"
#include "edge-agent/mapping/mapping_options.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/topic_filters.h"
#include "edge-agent/mappings/shipped.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view shelly_events = "/events/rpc", shelly_online = "/online";

std::string neighbours_of(std::string_view prefix) {
  const std::size_t first = prefix.find('/', 1);
  std::string levels(prefix.substr(0, first));
  for (std::size_t slash = first; slash != std::string_view::npos; slash = prefix.find('/', slash + 1)) levels += "/+";
  return levels;
}

// An input may name a file that is missing or wrong; the agent says so when it starts.
Result<Mapping> shelly_mapping_of(const config::Table& input) {
  const std::string name = input.text("mapping", "shelly-2");
  const auto shipped = find_shipped_mapping(name);
  if (!shipped) return load_mapping(input.locate(name), find_shipped_mapping);
  const auto document = config::Document::from_text(*shipped, name + ".toml");
  TRY(document);
  return read_mapping(*document, find_shipped_mapping);
}

}  // namespace

std::string_view find_shelly_prefix(std::string_view topic, std::string_view payload) {
  if (topic.ends_with(shelly_events)) return topic.substr(0, topic.size() - shelly_events.size());
  const bool is_of_another = fits_any({"homeassistant/*", "zigbee2mqtt/*", "zwave/*", "events/*"}, topic);
  if (is_of_another || !topic.ends_with(shelly_online) || (payload != "true" && payload != "false")) return {};
  return topic.substr(0, topic.size() - shelly_online.size());
}

std::vector<std::string> shelly_filters_of(const config::Table& input) {
  if (std::vector<std::string> own = input.texts("filters", {}); !own.empty()) return own;
  auto mapping = shelly_mapping_of(input);
  MappingOptions options;
  options.base_topic = input.text("base_topic", "");
  return mapping && apply_options(options, *mapping) ? mapping->filters() : std::vector<std::string>();
}

bool covers_shelly(const std::vector<std::string>& filters, std::string_view prefix) {
  const std::string topic = fmt::format("{}{}", prefix, shelly_events);
  return std::ranges::any_of(filters, [&](const std::string& filter) { return filter_covers(filter, topic); });
}

std::vector<std::string> with_shelly_prefixes(std::vector<std::string> filters, const std::set<std::string>& prefixes) {
  for (const std::string& prefix : prefixes) {
    if (covers_shelly(filters, prefix)) continue;
    for (const std::string_view ending : {shelly_events, shelly_online})
      filters.push_back(neighbours_of(prefix).append(ending));
  }
  return filters;
}

}  // namespace edgelog::agent
