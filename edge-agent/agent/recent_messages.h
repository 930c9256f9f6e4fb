#pragma once
// An input's last messages, in memory, on which a new mapping is tried. Driver's thread.
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "edge-agent/mapping/translator.h"

namespace edgelog::agent {

class RecentMessages {
 public:
  static constexpr std::size_t count_max = 100, topics_max = 10'000;
  struct Message {
    std::string topic, payload;
    bool converted = false;  // as in Payload
  };

  // 0: nothing is kept.
  explicit RecentMessages(std::size_t bytes_max) : bytes_max_(bytes_max) {}
  // Keeps it without the mapping's secrets, or not at all: another mapping could show every byte.
  void add(const Mapping& mapping, std::string_view topic, const Payload& payload);
  // The mapping has changed, and may ignore other topics or have more secrets.
  void sift(const Mapping& mapping);
  const std::deque<Message>& all() const { return messages_; }

  // Notes that an event of this topic was stored.
  void note_stored(std::string_view topic);
  // The topics that were noted for the first time since the last call.
  std::vector<std::string> take_new_topics() { return std::exchange(new_topics_, {}); }

 private:
  const std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::deque<Message> messages_;   // the oldest first
  std::set<std::uint64_t> noted_;  // hashes of topics
  std::vector<std::string> new_topics_;
};

}  // namespace edgelog::agent
