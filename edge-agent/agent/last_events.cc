#include "edge-agent/agent/last_events.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t last_events_max = 10'000;

}  // namespace

const LastEvents::Last* LastEvents::find(const Mapped& message) const {
  const auto found = by_key_.find(message.events.front().key);
  return found == by_key_.end() ? nullptr : &found->second;
}

bool LastEvents::is_early_heartbeat(const Mapped& message, Instant now) const {
  const Last* last = message.heartbeat ? find(message) : nullptr;
  return last != nullptr && now < last->next_heartbeat;
}

bool LastEvents::is_returning_state(const Mapped& message) const {
  const Last* last = message.toggles ? find(message) : nullptr;
  return last != nullptr && last->device_time == message.time.at && last->identity != message.identity;
}

void LastEvents::stored(const Mapped& message, Instant now) {
  const std::string& key = message.events.front().key;
  by_key_.erase(key);
  if (!message.heartbeat && !message.toggles) return;
  if (by_key_.size() >= last_events_max) by_key_.erase(by_key_.begin());
  by_key_[key] = {message.identity, message.time.at, message.heartbeat ? now + heartbeat_interval_ : now};
}

}  // namespace edgelog::agent
