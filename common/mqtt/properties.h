#pragma once
// The properties of MQTT 5 (section 2.2.2). Those that the agent acts on have a field; all others, user properties
// among them, are kept as the bytes in which they came, in their order. MQTT 3.1.1 has none.
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/bytes.h"

namespace edgelog::mqtt {

struct Properties {
  std::optional<std::uint32_t> session_expiry_s, maximum_packet_size, will_delay_s;
  std::optional<std::uint8_t> request_problem_information, maximum_qos, subscription_ids_available;
  std::optional<std::uint8_t> retain_available, wildcards_available, shared_subscriptions_available;
  std::optional<std::uint16_t> receive_maximum, topic_alias_maximum, topic_alias, server_keep_alive_s;
  std::optional<std::string_view> assigned_client_id, reason;
  Buffer others;  // encoded, without the length before them

  bool operator==(const Properties&) const = default;
  bool empty() const { return *this == Properties{}; }

  // The identifiers of those that have a field.
  template <class P, class F>
  static void each(P& p, F&& field) {
    field(0x11, p.session_expiry_s);
    field(0x12, p.assigned_client_id);
    field(0x13, p.server_keep_alive_s);
    field(0x17, p.request_problem_information);
    field(0x18, p.will_delay_s);
    field(0x1f, p.reason);
    field(0x21, p.receive_maximum);
    field(0x22, p.topic_alias_maximum);
    field(0x23, p.topic_alias);
    field(0x24, p.maximum_qos);
    field(0x25, p.retain_available);
    field(0x27, p.maximum_packet_size);
    field(0x28, p.wildcards_available);
    field(0x29, p.subscription_ids_available);
    field(0x2a, p.shared_subscriptions_available);
  }
};

struct SubscriptionIds {
  std::uint32_t count = 0, last = 0;
};
SubscriptionIds subscription_ids(const Properties& properties);
void add_subscription_id(Properties& properties, std::uint32_t id);
std::uint32_t only_subscription_id(const Properties& properties);  // 0: there are none, or several
bool has_authentication_method(const Properties& properties);

// Adds a user property to `properties.others`. Both texts have 65,535 bytes at most.
void add_user_property(Properties& properties, std::string_view name, std::string_view value);
// The first `max` of them; views into `properties.others`, which come from a packet that was decoded.
std::vector<std::pair<std::string_view, std::string_view>> user_properties(const Properties& properties,
                                                                           std::size_t max);

}  // namespace edgelog::mqtt
