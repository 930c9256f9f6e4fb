#pragma once
// Messages that the server has resent, and that wait unacknowledged until StoredPackets can tell whether they are
// stored. Pure.
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "common/mqtt/packets.h"
#include "edge-agent/agent/stored_packets.h"

namespace edgelog::agent {

struct HeldResends {
  struct Message {
    Message(const mqtt::Publish& from, std::size_t whole_bytes)
        : topic(from.topic),
          payload(from.payload.begin(), from.payload.end()),
          packet(from),
          payload_bytes(whole_bytes) {
      packet.topic = topic;
      packet.payload = payload;
    }
    Message(const Message&) = delete;
    Message& operator=(const Message&) = delete;

    std::string topic;
    Buffer payload;
    mqtt::Publish packet;  // It points into these two.
    std::size_t payload_bytes;
  };

  std::deque<Message> messages;
  std::vector<StoredPackets::Packet> run;  // Empty: it is decided, and the messages wait only for room.
  std::size_t bytes = 0;
  std::uint64_t after = 0;  // the session's number of the message before them
  Instant grown_at{};
};

}  // namespace edgelog::agent
