#pragma once
// If several subscriptions of a client match a message, Mosquitto sends one copy in MQTT 3, but one per subscription in
// MQTT 5. A translated device must not get a command twice. So each of its filters gets a subscription identifier,
// which tells a copy from a second, equal message.
#include <cstdint>
#include <vector>

#include "common/base/time.h"
#include "edge-agent/proxy/packet_queue.h"

namespace edgelog::agent {

// An identifier belongs to a whole SUBSCRIBE, so the filters go to the server one by one.
class SplitSubscribe {
 public:
  bool busy() const { return reasons_.size() < packets_.size(); }
  // Both return false for a malformed packet. `identify`: the server takes identifiers.
  bool begin(mqtt::Frame subscribe, const mqtt::Connect& hello, bool identify, PacketQueue& to_server);
  bool answered(const mqtt::Frame& suback, PacketQueue& to_server, PacketQueue& to_device);

 private:
  std::vector<Buffer> packets_;
  Buffer reasons_;
};

// Of equal messages, as many pass as any one subscription has brought. Forgetting can only let a copy pass.
class CopyFilter {
 public:
  static constexpr std::size_t compared_bytes = 64 << 10;  // of a payload
  bool is_copy(Instant now, const mqtt::Publish& packet, std::size_t missing);
  void subscriptions_changed() { recent_.clear(); }

 private:
  struct Delivery {
    std::uint64_t digest;
    Instant at;
    std::vector<std::uint32_t> subscriptions;  // that have brought it
  };
  std::vector<Delivery> recent_;  // the oldest first
};

}  // namespace edgelog::agent
