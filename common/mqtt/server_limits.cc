#include "common/mqtt/server_limits.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "common/mqtt/packets.h"

namespace edgelog::mqtt {
namespace {

constexpr std::size_t subscribe_overhead = 8;  // fixed header, packet id and the length of the properties
constexpr std::size_t filter_overhead = 3;     // length and options

std::size_t varint_bytes(std::size_t value) {
  std::size_t bytes = 1;
  for (; value > 0x7f; value >>= 7) ++bytes;
  return bytes;
}

const char* refusal_cause(int code) {
  switch (code) {
    case reason::not_authorised: return "not authorised; check the server's access list";
    case reason::bad_filter:
    case reason::bad_topic: return "the server does not accept this topic";
    case reason::packet_too_large: return "too large; raise the server's packet limit";
    case reason::quota_exceeded: return "a quota of the server is exceeded";
    case reason::no_shared_subscriptions: return "the server has no shared subscriptions";
    case reason::no_wildcards: return "the server has no wildcard subscriptions";
    default: return "see the server's log";
  }
}

}  // namespace

ServerLimits ServerLimits::from(const Properties& connack) {
  ServerLimits limits;
  // Zero is a protocol error in both, and a client that obeyed it could send nothing.
  if (connack.maximum_packet_size.value_or(0) > 0) limits.packet_bytes_max = *connack.maximum_packet_size;
  if (connack.receive_maximum) limits.receive_maximum = std::max<std::size_t>(*connack.receive_maximum, 1);
  limits.qos_1 = connack.maximum_qos != 0;
  limits.retain = connack.retain_available != 0;
  limits.wildcards = connack.wildcards_available != 0;
  limits.shared_subscriptions = connack.shared_subscriptions_available != 0;
  if (connack.server_keep_alive_s.value_or(0) > 0) limits.keep_alive = seconds(*connack.server_keep_alive_s);
  if (connack.session_expiry_s) limits.session_expiry = seconds(*connack.session_expiry_s);
  return limits;
}

bool ServerLimits::fits(std::string_view topic, std::size_t property_bytes, std::size_t payload_bytes) const {
  const std::size_t body = 2 + topic.size() + 2 + varint_bytes(property_bytes) + property_bytes + payload_bytes;
  return 1 + varint_bytes(body) + body <= std::min(packet_bytes_max, packet_bytes_limit);
}

std::uint8_t ServerLimits::refusal_of(std::string_view filter) const {
  if (!shared_subscriptions && filter.starts_with("$share/")) return reason::no_shared_subscriptions;
  if (!wildcards && filter.find_first_of("+#") != std::string_view::npos) return reason::no_wildcards;
  return subscribe_overhead + filter_overhead + filter.size() > packet_bytes_max ? reason::packet_too_large : 0;
}

std::vector<std::vector<std::string>> ServerLimits::subscribe_packets(const std::vector<std::string>& filters,
                                                                      std::size_t count_max) const {
  std::vector<std::vector<std::string>> packets;
  std::size_t bytes = 0;
  for (const std::string& filter : filters) {
    const std::size_t more = filter_overhead + filter.size();
    if (packets.empty() || packets.back().size() == count_max || bytes + more > packet_bytes_max) {
      packets.emplace_back();
      bytes = subscribe_overhead;
    }
    packets.back().push_back(filter);
    bytes += more;
  }
  return packets;
}

std::string ServerLimits::shortfall(Duration wanted_expiry) const {
  std::vector<std::string> lacks;
  if (!qos_1)
    lacks.emplace_back("has no QoS 1, so it may drop messages under load and keeps none for an absent client");
  if (!retain) lacks.emplace_back("has no retained messages, so a new subscriber learns no earlier state");
  if (session_expiry && *session_expiry < wanted_expiry)
    lacks.push_back(fmt::format("keeps a session for only {} s, so a longer absence loses messages",
                                to_millis(*session_expiry) / 1000));
  return lacks.empty() ? "" : fmt::format("the server {}", fmt::join(lacks, "; it "));
}

bool WillStrength::weaken(int code) {
  if (code == reason::no_retain) return std::exchange(retain, false);
  return code == reason::qos_not_supported && std::exchange(qos_1, false);
}

std::string refusal_text(int code) { return fmt::format("reason {:#x}: {}", code, refusal_cause(code)); }

}  // namespace edgelog::mqtt
