#pragma once
// Bytes on their way to one side of a proxied connection. A large packet passes in parts; packets that the proxy adds
// meanwhile wait for its end.
#include <algorithm>
#include <utility>

#include "common/mqtt/packets.h"

namespace edgelog::agent {

class PacketQueue {
 public:
  // `missing` more bytes of this packet follow through pass_rest().
  void add(Bytes packet, std::size_t missing = 0) {
    append(in_packet() ? late_ : ready_, packet);
    missing_ += missing;
  }
  template <class Packet>
  void encode(const Packet& packet, mqtt::Version version, std::size_t missing = 0) {
    mqtt::encode(packet, version, in_packet() ? late_ : ready_, missing);
    missing_ += missing;
  }
  // Returns how many bytes of `data` belonged to the open packet.
  std::size_t pass_rest(Bytes data) {
    const Bytes part = data.first(std::min(missing_, data.size()));
    append(ready_, part);
    missing_ -= part.size();
    if (!in_packet()) append(ready_, std::exchange(late_, {}));
    return part.size();
  }

  bool in_packet() const { return missing_ > 0; }
  bool empty() const { return ready_.empty(); }
  std::size_t size() const { return ready_.size(); }
  Buffer take() { return std::exchange(ready_, {}); }

 private:
  Buffer ready_, late_;
  std::size_t missing_ = 0;
};

}  // namespace edgelog::agent
