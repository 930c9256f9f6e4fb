#include "edge-agent/agent/recent_messages.h"

#include <algorithm>
#include <utility>

#include "common/base/hash.h"
#include "edge-agent/mapping/mapping_secrets.h"

namespace edgelog::agent {

void RecentMessages::add(const Mapping& mapping, std::string_view topic, const Payload& payload) {
  const bool whole = payload.fault.empty() && payload.whole_bytes <= payload.bytes.size();
  if (!whole || topic.empty() || topic.size() + payload.bytes.size() > bytes_max_ / 4) return;
  Captures captures;
  const TopicRule* const rule = mapping.match(topic, captures, true);
  if (rule != nullptr && ((rule->ignore && rule->bare.empty()) || any_is_secret(mapping, rule->columns))) return;
  if (names_a_secret(mapping.secrets, topic)) return;
  Message message{std::string(topic), {}, payload.converted};
  if (!remove_secrets(mapping, as_text(payload.bytes), message.payload)) message.payload = as_text(payload.bytes);
  if (before_secrets(mapping, as_bytes(message.payload)).size() < message.payload.size()) return;
  bytes_ += message.topic.size() + message.payload.size();
  messages_.push_back(std::move(message));
  while (messages_.size() > count_max || bytes_ > bytes_max_) {
    // A busy topic replaces its own messages, so that a rare one keeps its sample.
    auto oldest = std::ranges::find(messages_, topic, &Message::topic);
    if (oldest >= messages_.end() - 1) oldest = messages_.begin();
    bytes_ -= oldest->topic.size() + oldest->payload.size();
    messages_.erase(oldest);
  }
}

void RecentMessages::note_stored(std::string_view topic) {
  if (!topic.empty() && noted_.size() < topics_max && noted_.insert(fnv1a(topic)).second)
    new_topics_.emplace_back(topic);
}

void RecentMessages::sift(const Mapping& mapping) {
  bytes_ = 0;
  noted_.clear();
  for (const Message& message : std::exchange(messages_, {}))
    add(mapping, message.topic, {.bytes = as_bytes(message.payload), .converted = message.converted});
}

}  // namespace edgelog::agent
