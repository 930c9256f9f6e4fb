#pragma once
// The packet ids and digests of the messages that a subscriber has stored lately. They are committed with their events,
// so a message that the server resends after a kill is stored once. docs/internals/decisions/doubt.md says why QoS 2
// does not serve. Pure; the caller stores the changes that it gets.
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

namespace edgelog::agent {

class StoredPackets {
 public:
  // The server may have so many messages unacknowledged.
  static constexpr std::uint16_t window = 20'000;

  struct Packet {
    std::uint16_t id = 0;
    std::uint32_t digest = 0;
    bool resent = false;  // its DUP flag
  };
  struct Change {
    std::string entries;
    bool replaces = false;
  };

  // Give it the entries of each stored change, in their order.
  void restore(std::string_view entries);
  // A server may begin its ids anew on each connection.
  void disconnected() { has_new_message_ = false; }

  bool has(const Packet& packet) const;
  // Call it for each message with a packet id that was dealt with, and say whether it left something in the log.
  void passed(const Packet& packet, bool stored);
  std::optional<Change> take_change();

 private:
  std::uint16_t age_of(std::uint16_t id) const { return static_cast<std::uint16_t>(newest_ - id); }
  void advance_to(std::uint16_t id);

  std::deque<Packet> packets_;  // oldest first
  std::uint16_t newest_ = 0;
  std::string unsaved_;
  std::int64_t ids_since_rewrite_ = window;
  bool log_has_entries_ = false, has_new_message_ = false, reuses_ids_ = false;
};

}  // namespace edgelog::agent
