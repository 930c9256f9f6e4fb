#pragma once
// Releases a connection's PUBACKs and PUBRECs in the order of its publishes (MQTT 5, 4.6), although those of events
// become ready later than others.
#include <algorithm>
#include <cstdint>
#include <deque>

#include "common/base/bytes.h"

namespace edgelog::agent {

class AckOrder {
 public:
  // Some clients use one id for all messages, so an event's place must not accept another message's acknowledgement.
  struct Key {
    std::uint16_t id;
    bool event;
    bool operator==(const Key&) const = default;
  };

  // A resend shares the place of its first copy.
  void expect(Key key, bool resend) {
    if (!resend || open_place(key) == places_.end()) places_.push_back({key, {}});
  }
  // Ignores what is not expected.
  void ready(Key key, Bytes packet) {
    if (const auto place = open_place(key); place != places_.end()) append(place->packet, packet);
  }
  // True if it is this one's turn. Its place is then given up, and the caller sends it instead of calling ready().
  bool take_turn(Key key) {
    if (places_.empty() || places_.front().key != key || !places_.front().packet.empty()) return false;
    places_.pop_front();
    return true;
  }
  // The next packet whose turn has come; empty if there is none.
  Buffer next() {
    if (places_.empty() || places_.front().packet.empty()) return {};
    Buffer packet = std::move(places_.front().packet);
    places_.pop_front();
    return packet;
  }
  bool empty() const { return places_.empty(); }
  bool full() const { return places_.size() >= UINT16_MAX; }  // a client has no more packet ids

 private:
  struct Place {
    Key key;
    Buffer packet;
  };
  std::deque<Place>::iterator open_place(Key key) {
    return std::find_if(places_.begin(), places_.end(),
                        [key](const Place& one) { return one.key == key && one.packet.empty(); });
  }

  std::deque<Place> places_;
};

}  // namespace edgelog::agent
