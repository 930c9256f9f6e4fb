#pragma once
// The last messages that a client was told to be stored. A PUBACK that is sent while the connection breaks is lost, and
// the client sends its message again. An equal message with the same packet id may also be a new one: many small
// clients use the lowest free id for each message. So only what a client sends again is known that was seen to count
// its ids up.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::agent {

class RecentPubacks {
 public:
  // A new message has this packet id.
  void published(std::uint16_t id);
  // It was stored, and a PUBACK sent. `digest`: of topic and payload.
  void add(std::uint16_t id, std::uint64_t digest);
  // Whether the client sends that message again. It may do so on its next connection, not on a later one.
  bool sent_again(std::uint16_t id, std::uint64_t digest);
  void connected();
  // Whether it may ever know a message that is sent again.
  bool helps() const { return counts_up() && !(now_.empty() && before_.empty()); }
  // What the client may send again on its next connection, for the agent's next run. Empty: nothing could be known.
  std::string saved() const;
  void restore(std::string_view saved);

 private:
  static constexpr std::size_t remembered = 64;
  static constexpr int enough_new_ids = 32;

  struct Message {
    std::uint64_t digest;
    std::uint16_t id;
  };
  using Messages = std::vector<Message>;
  bool counts_up() const { return new_ids_ >= enough_new_ids; }
  static Messages::iterator find(Messages& messages, std::uint16_t id);

  Messages now_, before_;  // acknowledged on this connection and on the previous one, the oldest first
  int new_ids_ = 0;        // so many messages in a row had a new id although others were free
};

}  // namespace edgelog::agent
