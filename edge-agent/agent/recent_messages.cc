#include "edge-agent/agent/recent_messages.h"

#include <utility>

#include "edge-agent/agent/mapping_secrets.h"

namespace edgelog::agent {

void RecentMessages::add(const Mapping& mapping, std::string_view topic, const Payload& payload) {
  const bool whole = payload.fault.empty() && payload.whole_bytes <= payload.bytes.size();
  if (!whole || topic.empty() || topic.size() + payload.bytes.size() > bytes_max_ / 4) return;
  Captures captures;
  const TopicRule* const rule = mapping.match(topic, captures, true);
  if (rule != nullptr && ((rule->ignore && rule->bare.empty()) || any_is_secret(mapping.secrets, rule->columns)))
    return;
  if (names_a_secret(mapping.secrets, topic)) return;
  Message message{std::string(topic), {}};
  if (!remove_secrets(mapping.secrets, as_text(payload.bytes), message.payload))
    message.payload = as_text(payload.bytes);
  if (before_secrets(mapping.secrets, as_bytes(message.payload)).size() < message.payload.size()) return;
  bytes_ += message.topic.size() + message.payload.size();
  messages_.push_back(std::move(message));
  for (; messages_.size() > count_max || bytes_ > bytes_max_; messages_.pop_front())
    bytes_ -= messages_.front().topic.size() + messages_.front().payload.size();
}

void RecentMessages::sift(const Mapping& mapping) {
  bytes_ = 0;
  for (const Message& message : std::exchange(messages_, {})) add(mapping, message.topic, {as_bytes(message.payload)});
}

}  // namespace edgelog::agent
