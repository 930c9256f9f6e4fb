#pragma once
// Two filters of an input may both fit a topic. Mosquitto then sends the message once for each, one copy right behind
// the other. A message is a copy if it equals the one before, and comes by an overlapping filter that has not brought
// that one yet. Its subscription identifier names the filter. Pure.
#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/mqtt/packets.h"

namespace edgelog::agent {

class MessageCopies {
 public:
  // The server has, or had, all of these at the same time. None is forgotten, since its messages may still wait there.
  void subscribed_together(const std::vector<std::string>& filters);
  // A filter that is new to the server brings no copy of a message that came before its first SUBACK.
  void adding(const std::string& filter);
  void granted(const std::string& filter);
  // `former` is taken back before the second SUBSCRIBE of `filter`, so no message has both their lasting identifiers.
  void replacing(const std::string& former, const std::string& filter);

  bool is_copy(const mqtt::Publish& packet) const;
  // Call this for every message that has been dealt with, copies too.
  void passed(const mqtt::Publish& packet);

  // What the next run needs to know the copies of the last message. It is empty if none can still wait at the server.
  std::string awaited() const;
  void restore(std::string_view awaited);
  // Two filters that may each have brought one message without saying so. Empty: that has not been seen.
  const std::string& doubted_filters() const { return doubted_; }

 private:
  struct LastMessage {
    std::uint64_t digest = 0;
    std::vector<std::uint32_t> filters;  // that have brought it, in their order, or never will
    std::size_t fitting = 0;             // how many of overlapping_ fit its topic
  };
  std::vector<std::string_view> fitting(std::string_view topic) const;

  std::array<LastMessage, 2> last_;  // by QoS, since a message with QoS 0 can overtake a copy that waits
  std::set<std::pair<std::uint32_t, std::uint32_t>> overlaps_, replaced_;
  std::set<std::string> overlapping_, adding_;
  std::string doubted_;
};

}  // namespace edgelog::agent
