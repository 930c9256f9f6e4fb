#pragma once
// The packet ids and digests of the messages that a subscriber has stored lately, in their order. They are committed
// with their events, so a message that the server resends after a kill is stored once. A server resends in order, so
// its resends are a run of this sequence: the first one gives the place, and the others follow from there. In doubt, a
// message counts as new. docs/internals/decisions/doubt.md gives the reasons. Pure; the caller stores the changes that
// it gets.
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace edgelog::agent {

class StoredPackets {
 public:
  // The server may have so many messages unacknowledged. Mosquitto 2.0.11 has its whole queue on top of that.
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
  void disconnected();
  // Call it when the server has begun a new session, and so resends nothing from before.
  void forget();

  bool has(const Packet& packet) const;
  // Call it for each message with a packet id that was dealt with, and say whether it left something in the log.
  void passed(const Packet& packet, bool stored);
  // The message that passed last may be a resend, though has() denied it.
  bool is_in_doubt() const { return !doubted_.empty(); }
  std::optional<Change> take_change();

 private:
  struct Entry {
    std::uint32_t position;  // the packet id, counted on where it wraps
    std::uint32_t digest;
  };
  // Where in the sequence a resent message may stand.
  struct Place {
    int age;  // ids behind the newest
    bool is_certain;
    bool has_message = false;  // The entry there has its digest.
  };

  int age_of(const Entry& entry) const { return static_cast<int>(newest_ - entry.position); }
  int age_of(std::uint16_t id) const { return static_cast<std::uint16_t>(newest_ - id); }
  std::vector<Place> places_of(const Packet& packet) const;
  std::vector<Place> fitting(const std::vector<Place>& places, std::uint32_t digest) const;
  bool is_unique(const Entry& entry) const;
  void advance_to(std::uint16_t id);
  void append(const Packet& packet, bool stored);

  std::deque<Entry> entries_;  // oldest first
  std::uint32_t newest_ = 0;
  std::vector<Place> places_;                     // of the last message, the latest first
  std::vector<std::pair<Packet, bool>> doubted_;  // what passed while no place was certain, and whether it was stored
  std::string unsaved_;
  std::size_t changes_in_log_ = 0, bytes_in_log_ = 0;
  bool must_rewrite_ = false, has_new_message_ = false, reuses_ids_ = false;
};

}  // namespace edgelog::agent
