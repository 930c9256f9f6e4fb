#include "edge-agent/mapping/device_levels.h"

#include <algorithm>

#include "common/text/secrets.h"

namespace edgelog::agent {
namespace {

std::size_t slashes_in(std::string_view topic) { return static_cast<std::size_t>(std::ranges::count(topic, '/')); }

// `count` is less than the topic's levels.
std::string_view last_levels(std::string_view topic, std::size_t count) {
  std::size_t slash = topic.size();
  for (; count > 0; --count) slash = topic.substr(0, slash).rfind('/');
  return topic.substr(slash + 1);
}

}  // namespace

DeviceLevels find_device_levels(const Mapping& mapping, std::string_view topic) {
  DeviceLevels found;
  if (mapping.device_endings.empty()) return found;
  for (const TopicRule& rule : mapping.topics)
    if (const auto before = rule.pattern.text_before_device();
        rule.spans_levels && before && topic.starts_with(*before))
      found.first = std::max(found.first, slashes_in(*before));
  const std::size_t levels = slashes_in(topic) + 1 - found.first;
  std::size_t longest = 0;
  for (const std::string& ending : mapping.device_endings) {
    const std::size_t length = slashes_in(ending) + 1;
    if (length > longest && length < levels && text::fits_pattern(ending, last_levels(topic, length))) longest = length;
  }
  if (longest > 0) found.count = levels - longest;
  return found;
}

}  // namespace edgelog::agent
