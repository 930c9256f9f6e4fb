#include "edge-agent/adapters/enrolment/tasmota_topics.h"

#include <fmt/format.h>

#include <algorithm>

#include "edge-agent/mapping/topic_filters.h"

namespace edgelog::agent {

std::optional<TasmotaDevice> TasmotaDevice::of_will(std::string_view topic) {
  constexpr std::string_view will = "/LWT", prefix = "/tele";
  if (!topic.ends_with(will)) return std::nullopt;
  topic.remove_suffix(will.size());
  TasmotaDevice device;
  device.name_is_first_ = topic.ends_with(prefix) && !topic.starts_with("tele/");
  if (device.name_is_first_) {
    topic.remove_suffix(prefix.size());
    device.front_ = topic.starts_with('/') ? "/" : "";
    device.name_ = topic.substr(device.front_.size());
  } else if (const std::size_t at = fmt::format("/{}", topic).find("/tele/"); at != std::string::npos) {
    device.front_ = topic.substr(0, at);
    device.name_ = topic.substr(at + prefix.size());
  }
  return device.name_.empty() ? std::nullopt : std::optional(device);
}

std::string TasmotaDevice::topic(std::string_view prefix, std::string_view name) const {
  return name_is_first_ ? fmt::format("{}{}/{}", front_, name, prefix) : fmt::format("{}{}/{}", front_, prefix, name);
}

std::string TasmotaDevice::base_topic() const {
  if (name_is_first_ || front_ == "/") return topic("%prefix%", "%topic%") + '/';
  return front_.substr(0, front_.rfind('/'));
}

// With SetOption89 and SetOption120, a Zigbee bridge adds a level for each device, and one for its endpoint.
std::vector<std::string> TasmotaDevice::completed(std::vector<std::string> filters) const {
  std::string any_name = "+";
  for (auto levels = std::ranges::count(name_, '/'); levels > 0; --levels) any_name += "/+";
  for (const std::string_view added : {"", "/+", "/+/+"})
    for (const std::string_view prefix : {"tele", "stat"}) {
      const std::string needed = topic(prefix, name_ + std::string(added)) + "/+";
      if (std::ranges::any_of(filters, [&](const std::string& one) { return filter_covers(one, needed); })) continue;
      filters.push_back(name_is_first_ ? topic(prefix, any_name + std::string(added)) + "/+" : topic(prefix, "#"));
    }
  return filters;
}

}  // namespace edgelog::agent
