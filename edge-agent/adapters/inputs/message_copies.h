#pragma once
// While an input's filters change, an old and a new one may both fit a topic. Mosquitto then sends the message once
// for each, one copy right behind the other. Their subscription identifiers tell a copy from a second, equal message.
#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "common/base/hash.h"
#include "common/mqtt/packets.h"
#include "edge-agent/agent/topic_pattern.h"

namespace edgelog::agent {

class MessageCopies {
 public:
  bool is_copy(const mqtt::Publish& packet) const {
    return !subscriptions_.empty() && !subscriptions_.contains(subscription_of(packet)) && digest(packet) == digest_ &&
           fits_two_filters(packet.topic);
  }
  // Every message that has been dealt with, copies too.
  void passed(const mqtt::Publish& packet) {
    if (!is_copy(packet)) subscriptions_.clear();
    subscriptions_.insert(subscription_of(packet));
    digest_ = digest(packet);
  }
  // A new subscription cannot bring a copy of a message that came before it.
  void subscribing(std::uint32_t id) {
    if (!subscriptions_.empty()) subscriptions_.insert(id);
  }
  // The subscription that brought the last message may bring the next one under another identifier.
  void subscriptions_changed() { subscriptions_.clear(); }
  // A filter is never removed, because its messages may still wait at the server.
  void add_filter(const std::string& filter) { filters_.insert(filter); }

 private:
  // The identifiers alone prove no copy, since a SUBACK can overtake the messages that wait at the server.
  bool fits_two_filters(std::string_view topic) const {
    const auto may_fit = [&](const std::string& filter) {
      return filter.starts_with("$share/") || filters_meet(filter, topic);
    };
    return std::ranges::count_if(filters_, may_fit) > 1;
  }
  static std::uint32_t subscription_of(const mqtt::Publish& packet) {
    return mqtt::only_subscription_id(packet.properties);
  }
  // Not std::hash, which has only 32 bits on ARMv7: a collision would drop a message.
  static std::uint64_t digest(const mqtt::Publish& packet) {
    return 31 * fnv1a(packet.topic) + fnv1a(as_text(packet.payload));
  }

  std::uint64_t digest_ = 0;               // of the last message
  std::set<std::uint32_t> subscriptions_;  // that have brought it, or never will
  std::set<std::string> filters_;
};

}  // namespace edgelog::agent
