#include "edge-agent/adapters/enrolment/shelly_prefixes.h"

#include <fmt/format.h>

#include <algorithm>

#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/topic_filters.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view shelly_events = "/events/rpc", shelly_online = "/online";

std::string neighbours_of(std::string_view prefix) {
  const std::size_t first = prefix.find('/', 1);
  std::string levels(prefix.substr(0, first));
  for (std::size_t slash = first; slash != std::string_view::npos; slash = prefix.find('/', slash + 1)) levels += "/+";
  return levels;
}

}  // namespace

std::string_view find_shelly_prefix(std::string_view topic, std::string_view payload) {
  if (topic.ends_with(shelly_events)) return topic.substr(0, topic.size() - shelly_events.size());
  const bool is_of_another = fits_any({"homeassistant/*", "zigbee2mqtt/*", "zwave/*", "events/*"}, topic);
  if (is_of_another || !topic.ends_with(shelly_online) || (payload != "true" && payload != "false")) return {};
  return topic.substr(0, topic.size() - shelly_online.size());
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
