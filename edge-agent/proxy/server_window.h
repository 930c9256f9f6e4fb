#pragma once
// The publishes of one connection that the server has not completed. The device and the proxy share the packet ids and
// the server's Receive Maximum (MQTT 5, 4.9).
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "common/mqtt/packets.h"

namespace edgelog::agent {

class ServerWindow {
 public:
  struct Sent {
    mqtt::Qos qos;
    bool own = false;  // the proxy chose the id, and handles the answers
    bool event = false;
    bool on_will_topic = false;
    bool answered = false;  // by PUBREC
  };

  void set_size(std::size_t receive_maximum) { size_ = receive_maximum; }
  // Whether a publish with this id (0: an own one) has to wait for the server. A full window never waits for a PUBREL,
  // which the device may have sent behind it.
  bool blocks(std::uint16_t id) const;
  std::uint16_t free_id() const;  // 0: none

  void add(std::uint16_t id, Sent sent);
  // PUBACK or PUBREC. Both return nothing for an unknown id.
  std::optional<Sent> answer(std::uint16_t id, bool refused);
  std::optional<Sent> complete(std::uint16_t id);  // PUBCOMP
  // Answers that the server sends without any help from the device.
  std::size_t awaited() const { return awaited_; }

 private:
  std::map<std::uint16_t, Sent> sent_;
  std::size_t size_ = UINT16_MAX, awaited_ = 0, pubacks_awaited_ = 0;
};

}  // namespace edgelog::agent
