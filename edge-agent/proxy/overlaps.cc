#include "edge-agent/proxy/overlaps.h"

#include <algorithm>

namespace edgelog::agent {
namespace {

constexpr std::uint8_t no_local_and_retain_as_published = 0x0c;  // what a bridge of Mosquitto asks for in its CONNECT
constexpr std::uint32_t identifier_max = 268'435'455;
// A copy with another QoS may wait in the server's queue.
constexpr std::size_t recent_deliveries_max = 256;
constexpr Duration copy_delay_max = seconds(5);

}  // namespace

bool SplitSubscribe::begin(mqtt::Frame subscribe, const mqtt::Connect& hello, bool identify, PacketQueue& to_server) {
  if (hello.is_version_31()) subscribe.flags = 2;  // it may set DUP
  mqtt::Subscribe all;
  if (!decode(subscribe, mqtt::Version::v311, all)) return false;
  std::vector<Buffer> packets;
  for (mqtt::Subscription one : all.subscriptions) {
    if (one.options > 2) return false;
    const bool shared = one.filter.starts_with("$share/");  // it gets only some of the messages
    if (hello.is_bridge() && !shared) one.options |= no_local_and_retain_as_published;
    mqtt::Subscribe packet;
    packet.id = all.id;
    packet.subscriptions = {one};
    // Derived from the filter, because the session may outlive this process.
    if (identify && !shared)
      mqtt::add_subscription_id(packet.properties,
                                static_cast<std::uint32_t>(mqtt::digest_of(one.filter, {}) % identifier_max) + 1);
    encode(packet, mqtt::Version::v5, packets.emplace_back());
  }
  packets_ = std::move(packets);
  to_server.add(packets_.front());
  return true;
}

bool SplitSubscribe::answered(const mqtt::Frame& suback, PacketQueue& to_server, PacketQueue& to_device) {
  mqtt::Suback packet;
  if (!busy() || !decode(suback, mqtt::Version::v5, packet) || packet.reasons.size() != 1) return false;
  reasons_.push_back(std::min(packet.reasons[0], std::byte{mqtt::reason_failed}));
  if (busy()) return to_server.add(packets_[reasons_.size()]), true;
  packet.reasons = reasons_;
  to_device.encode(packet, mqtt::Version::v311);
  *this = {};
  return true;
}

bool CopyFilter::is_copy(Instant now, const mqtt::Publish& packet, std::size_t missing) {
  const std::uint32_t subscription = mqtt::only_subscription_id(packet.properties);
  if (subscription == 0 || packet.retain) return false;  // retained messages come per subscription in MQTT 3 too
  const std::size_t size = packet.payload.size() + missing;
  const std::uint64_t digest =
      mqtt::digest_of(packet.topic, packet.payload.first(std::min(size, compared_bytes))) + size;
  std::erase_if(recent_, [now](const Delivery& one) { return now - one.at > copy_delay_max; });
  for (Delivery& one : recent_) {
    if (one.digest != digest || std::count(one.subscriptions.begin(), one.subscriptions.end(), subscription) > 0)
      continue;
    one.subscriptions.push_back(subscription);
    return true;
  }
  if (recent_.size() == recent_deliveries_max) recent_.erase(recent_.begin());
  recent_.push_back({digest, now, {subscription}});
  return false;
}

}  // namespace edgelog::agent
