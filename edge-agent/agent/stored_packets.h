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
#include <span>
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

  // Payloads that repeat, such as cards at a door, prove no place one by one, but a run of them can. `run` has the
  // resends that have not passed yet. True: hold them, and ask again with one more, or once the run `is_complete`.
  bool needs_longer(std::span<const Packet> run, bool is_complete);
  bool has(const Packet& packet) const;
  // Call it for each message with a packet id that was dealt with, and say whether it left something in the log.
  void passed(const Packet& packet, bool stored);
  // The message that passed last may be a resend, though has() denied it.
  bool is_in_doubt() const { return !doubted_.empty(); }
  // How many messages may have been stored a second time since the last call.
  std::size_t take_doubles() { return resends_.is_doubted ? std::exchange(resends_.suspects, 0) : 0; }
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

  // What the resends of this connection have shown. They come before everything new.
  struct Resends {
    std::size_t count = 0, suspects = 0;
    bool has_appended = false;
    bool are_new = false;     // One has contradicted every place.
    bool is_doubted = false;  // The suspects cannot be explained by an ordinary reconnection.
  };

  int age_of(const Entry& entry) const { return static_cast<int>(newest_ - entry.position); }
  int age_of(std::uint16_t id) const { return static_cast<std::uint16_t>(newest_ - id); }
  std::vector<Place> places_of(const Packet& packet) const;
  std::vector<Place> fitting(const std::vector<Place>& places, std::uint32_t digest) const;
  std::uint32_t digest_at(int age) const;
  bool lies_just_ahead(std::uint16_t id) const;
  std::optional<std::vector<std::uint32_t>> matches(std::span<const Packet> run, int age) const;
  bool is_unique(const std::vector<std::uint32_t>& digests) const;
  void count_suspect(const Packet& packet);
  void advance_to(std::uint16_t id);
  void append(const Packet& packet, bool stored);

  std::deque<Entry> entries_;  // oldest first
  std::uint32_t newest_ = 0;
  std::vector<Place> places_;                     // of the last message, the latest first
  std::vector<std::pair<Packet, bool>> doubted_;  // what passed while no place was certain, and whether it was stored
  Resends resends_;
  std::string unsaved_;
  std::size_t changes_in_log_ = 0, bytes_in_log_ = 0;
  bool must_rewrite_ = false, has_new_message_ = false, reuses_ids_ = false;
};

}  // namespace edgelog::agent
