#pragma once
// An input's last messages, in memory, on which a new mapping is tried. Driver's thread.
#include <deque>
#include <string>
#include <string_view>

#include "edge-agent/agent/translator.h"

namespace edgelog::agent {

class RecentMessages {
 public:
  static constexpr std::size_t count_max = 100;
  struct Message {
    std::string topic, payload;
  };

  // 0: nothing is kept.
  explicit RecentMessages(std::size_t bytes_max) : bytes_max_(bytes_max) {}
  // Keeps it without the mapping's secrets, or not at all: another mapping could show every byte.
  void add(const Mapping& mapping, std::string_view topic, const Payload& payload);
  // The mapping has changed, and may ignore other topics or have more secrets.
  void sift(const Mapping& mapping);
  const std::deque<Message>& all() const { return messages_; }

 private:
  const std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::deque<Message> messages_;  // the oldest first
};

}  // namespace edgelog::agent
