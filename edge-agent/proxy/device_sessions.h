#pragma once
// The MQTT sessions of an input without a server: which clients have one, and what they subscribe to. A session holds
// no messages. Those that outlive their connection are also stored, because a client that is told "no session" discards
// the messages that it has not been acknowledged (MQTT 5, 3.2.2.1.1). Pure; owner's thread.
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/time.h"
#include "edge-agent/mapping/input_notes.h"

namespace edgelog::agent {

class DeviceSessions {
 public:
  struct Name {
    std::string user, client_id;  // by both, so that no user can take over another one's session
    auto operator<=>(const Name&) const = default;
  };
  struct Terms {
    std::uint64_t connection = 0;
    bool clean_start = true;
    std::uint32_t expiry_s = 0;  // after the connection's end
  };
  // A message that a subscriber would have got from a server.
  struct Missed {
    std::string topic, publisher, subscriber;  // of one example, which stays for an hour
    Instant example_at, last_at;
  };
  // The QoS of each, by connection.
  using Subscribers = std::map<std::uint64_t, std::uint8_t>;

  // Above `bytes_max` the longest absent sessions are forgotten, and then subscriptions are refused.
  explicit DeviceSessions(std::size_t bytes_max = 8 << 20) : bytes_max_(bytes_max) {}
  std::uint64_t crowded_out() const { return crowded_out_; }  // sessions that were forgotten so
  // Their expiry counts from `now`.
  void restore(const InputNotes& notes, Instant now);
  // The entries for InputNotes that store what has changed since the last call.
  std::string take_changes();

  // True: the session was there. A connection that had it loses it.
  bool open(const Name& name, Terms terms, Instant now);
  void close(std::uint64_t connection, Instant now);
  void expire(Instant now);
  void set_expiry(std::uint64_t connection, std::uint32_t expiry_s);
  bool is_stored(std::uint64_t connection) const;

  bool subscribe(std::uint64_t connection, std::string_view filter, std::uint8_t qos);  // false: above a limit
  bool unsubscribe(std::uint64_t connection, std::string_view filter);                  // false: it had none
  bool subscribes(std::uint64_t connection, std::string_view filter) const;
  Subscribers subscribers_of(std::string_view topic) const;

  void published(std::uint64_t connection, std::string_view topic, Instant now);
  // A server would give this message to later subscribers too. It counts only while its publisher is connected, because
  // a client that comes back under a new id would otherwise seem to miss its own messages.
  void retained(std::uint64_t connection, std::string_view topic);
  void look_for_retained(std::string_view new_filter, Instant now);
  const std::optional<Missed>& missed() const { return missed_; }  // within the last day

 private:
  struct Session {
    std::uint32_t expiry_s = 0;
    std::map<std::string, std::uint8_t, std::less<>> filters;
    std::uint64_t connection = 0;  // 0: it is absent
    std::uint64_t departure = 0;   // its key in absent_
    Instant expires_at = never;
  };
  using Sessions = std::map<Name, Session>;
  using Entry = Sessions::iterator;

  Entry add(const Name& name);
  void remove(Entry entry);
  void detach(Entry entry);
  void leave(Entry entry, Instant now);
  bool make_room(std::size_t bytes);
  void unlist(std::uint64_t connection, std::string_view filter);
  bool note_if_missed(std::uint64_t publisher, std::string_view topic, Instant now);
  void match(std::string& prefix, std::string_view levels, std::vector<const Subscribers*>& found) const;

  const std::size_t bytes_max_;
  Sessions sessions_;
  std::map<std::uint64_t, Entry> connected_, absent_;          // by connection, and in the order of departure
  std::map<std::string, Subscribers, std::less<>> by_filter_;  // of connected sessions
  std::uint64_t departures_ = 0, crowded_out_ = 0;
  std::size_t bytes_ = 0;
  std::set<Name> changed_;
  std::map<std::string, std::uint64_t, std::less<>> retained_;  // the publisher's connection, by topic
  std::optional<Missed> missed_;
};

}  // namespace edgelog::agent
