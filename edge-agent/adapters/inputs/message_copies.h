#pragma once
// While an input's filters change, an old and a new one may both fit a topic. Mosquitto then sends the message once
// for each, one copy right behind the other. Their subscription identifiers tell a copy from a second, equal message.
#include <cstdint>
#include <set>

#include "common/base/hash.h"
#include "common/mqtt/packets.h"

namespace edgelog::agent {

class MessageCopies {
 public:
  bool is_copy(const mqtt::Publish& packet) const {
    return !subscriptions_.empty() && !subscriptions_.contains(subscription_of(packet)) && digest(packet) == digest_;
  }
  // Every message that has been dealt with, copies too.
  void passed(const mqtt::Publish& packet) {
    if (!is_copy(packet)) subscriptions_.clear();
    subscriptions_.insert(subscription_of(packet));
    digest_ = digest(packet);
  }
  // A new subscription cannot bring a copy of a message that came before it.
  void subscribing(std::uint32_t id) { subscriptions_.insert(id); }

 private:
  static std::uint32_t subscription_of(const mqtt::Publish& packet) {
    return mqtt::only_subscription_id(packet.properties);
  }
  // Not std::hash, which has only 32 bits on ARMv7: a collision would drop a message.
  static std::uint64_t digest(const mqtt::Publish& packet) {
    return 31 * fnv1a(packet.topic) + fnv1a(as_text(packet.payload));
  }

  std::uint64_t digest_ = 0;               // of the last message
  std::set<std::uint32_t> subscriptions_;  // that have brought it, or never will
};

}  // namespace edgelog::agent
