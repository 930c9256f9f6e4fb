#include "edge-agent/agent/intake_topics.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "edge-agent/mapping/json.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t topics_max = 10, topic_bytes_max = 128;
constexpr Duration topics_timeout = seconds(60);
constexpr std::size_t unmatched_topics_max = 100;
constexpr Duration unmatched_shown_for = seconds(86'400);

std::string_view beginning_of(std::string_view topic) {
  std::string_view cut = topic.substr(0, topic_bytes_max);
  while (!is_utf8(cut)) cut.remove_suffix(1);  // no half of a character
  return cut;
}

}  // namespace

void SeenTopics::unmatched(std::string_view topic) {
  if (matched_ || more_) return;
  std::string shown(beginning_of(topic));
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

void UnmatchedTopics::add(std::string_view topic, Instant now) {
  const std::string_view name = beginning_of(topic);
  auto known = topics_.find(name);
  if (known == topics_.end()) {
    if (topics_.size() == unmatched_topics_max)
      topics_.erase(std::ranges::min_element(topics_, {}, [](const auto& one) { return one.second.last; }));
    known = topics_.emplace(name, Seen{}).first;
  }
  known->second = {known->second.messages + 1, now};
}

std::vector<UnmatchedTopics::Topic> UnmatchedTopics::recent(Instant now) const {
  std::vector<Topic> all;
  for (const auto& [name, seen] : topics_)
    if (now - seen.last < unmatched_shown_for) all.push_back({name, seen.messages});
  return all;
}

}  // namespace edgelog::agent
