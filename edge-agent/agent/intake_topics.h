#pragma once
// Whether a mapping fits what its input delivers, and if not, on which topics that was. Driver's thread.
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"

namespace edgelog::agent {

class SeenTopics {
 public:
  void matched() { matched_ = true; }
  // A topic without a rule; also one that somebody else saw at the server. The first few are kept, cut off.
  void unmatched(std::string_view topic);

  bool none_for_a_minute(Instant from, Instant now) const;
  bool full() const { return more_; }
  // The topics, as an operator reads them; empty: none.
  std::string text() const;

 private:
  bool matched_ = false;
  std::vector<std::string> topics_;
  bool more_ = false;
};

// The topics without a rule of the last day, also while other topics have one: a mistyped topic is among them.
class UnmatchedTopics {
 public:
  struct Topic {
    std::string name;  // cut off
    std::uint64_t messages = 0;
  };

  // Beyond a limit, the topic that has been quiet for longest makes room.
  void add(std::string_view topic, Instant now);
  std::vector<Topic> recent(Instant now) const;  // by name

 private:
  struct Seen {
    std::uint64_t messages = 0;
    Instant last{};
  };
  std::map<std::string, Seen, std::less<>> topics_;
};

}  // namespace edgelog::agent
