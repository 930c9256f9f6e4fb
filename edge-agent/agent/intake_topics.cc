#include "edge-agent/agent/intake_topics.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "edge-agent/agent/json.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t topics_max = 10, topic_bytes_max = 128;
constexpr Duration topics_timeout = seconds(60);

}  // namespace

void SeenTopics::unmatched(std::string_view topic) {
  if (matched_ || more_) return;
  std::string_view cut = topic.substr(0, topic_bytes_max);
  while (!is_utf8(cut)) cut.remove_suffix(1);  // no half of a character
  std::string shown(cut);
  if (std::find(topics_.begin(), topics_.end(), shown) != topics_.end()) return;
  more_ = topics_.size() == topics_max;
  if (!more_) topics_.push_back(std::move(shown));
}

bool SeenTopics::none_for_a_minute(Instant from, Instant now) const {
  return !matched_ && now >= from + topics_timeout;
}

std::string SeenTopics::text() const {
  return fmt::format("{}{}", fmt::join(topics_, ", "), more_ ? " and others" : "");
}

}  // namespace edgelog::agent
