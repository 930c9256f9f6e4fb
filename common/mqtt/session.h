#pragma once
// A client's session with an MQTT server, in MQTT 5 or 3.1.1: it connects, subscribes, receives, and acknowledges a
// message only when it is told to. Bytes in, bytes out: it opens nothing and reads no clock. It lives on across
// connections, as the session at the server does. Owner's thread.
//
//   opened() -> CONNECT, CONNACK -> SUBSCRIBE, SUBACK -> subscribed() -> PUBLISH... -> acknowledge_through()
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "common/mqtt/packets.h"
#include "common/mqtt/server_limits.h"
#include "common/mqtt/subscriptions.h"

namespace edgelog::mqtt {

struct SessionOptions {
  std::string client_id, user, password;
  std::optional<Will> will;  // its texts outlive the session
  struct Filter {
    std::string text;
    Qos qos = Qos::at_least_once;
    bool retained = false;    // the server also sends what it retains
    bool optional = false;    // nobody is told that it was refused
    bool identified = false;  // its messages carry its filter_id(), if the server has subscription identifiers
    // With `retained` and `identified`: new messages keep their RETAIN flag if tells_retained(), so ask is_snapshot().
    bool follows_retained = false;
  };
  std::vector<Filter> filters;
  std::vector<std::string> former_filters;  // of the session at the server, to be taken back
  Duration expiry = seconds(86'400);        // how long the server keeps the session of a client that is away
  Duration keep_alive = seconds(20), refused_pause = seconds(30);
  Duration answer_timeout = seconds(10), pong_timeout = seconds(10);  // until SUBACK; for a ping
  std::size_t payload_bytes_max = 1 << 20;  // of a larger one only the beginning is handed out
  bool refuse_larger = false;               // asks the server not to send those
  bool only_version_5 = false;
  std::optional<std::uint16_t> receive_maximum = 1000;  // unacknowledged messages; none: the server decides
  std::size_t in_flight_max = 60'000;                   // unanswered publishes, unless the server takes fewer
};

// What the session wants done. None may destroy it.
struct SessionHandlers {
  std::function<void(Bytes packets)> send;
  // False: it cannot be taken now. The session offers it again with the next call of received().
  // `payload_bytes` is the true size, also if the packet has only the beginning.
  std::function<bool(const Publish&, std::size_t payload_bytes)> message;
  // The subscriptions are answered; `kept`: the server still had the session.
  std::function<void(bool kept)> subscribed;
  std::function<void(const Refusals&)> refused;  // whenever they change; a new connection has none
  std::function<void(std::uint64_t ticket, std::uint8_t reason)> published;
  std::function<void(const std::string& filter)> granted;  // at each SUBACK, in order with the messages
};

// Why a connection is of no use any more.
struct SessionEnd {
  enum class Kind : std::uint8_t {
    none,
    refused,      // `code` is CONNACK's, and `why` the server's own words, if it has any
    ended,        // the same for DISCONNECT
    broken,       // `why` says what the server did not keep to
    other_terms,  // connect again at once: with MQTT 3.1.1, or with a will that the server can keep
  } kind = Kind::none;
  int code = 0;
  std::string why = {};
};

class Session {
 public:
  Session(SessionOptions options, SessionHandlers handlers);

  void opened(Instant now);  // a new connection: everything before is void
  // By the other side. Returns the cause if the session knows one: see Subscriptions::connection_ended().
  std::string closed();
  // Takes packets off the front of `data` and gives how many bytes they had.
  std::size_t received(Instant now, Bytes data);
  void tick(Instant now);  // due at deadline()
  Instant deadline() const;
  const SessionEnd& end() const { return end_; }  // to be looked at after each of the calls above

  bool ready() const { return phase_ == Phase::ready; }
  bool accepted() const { return ready() || phase_ == Phase::subscribing; }
  bool kept() const { return kept_; }                     // once accepted(): the server still had the session
  const ServerLimits& limits() const { return limits_; }  // of the latest connection
  // What this server does not give the client, in a sentence; empty if it lacks nothing.
  std::string shortfall() const;
  bool blocked() const { return blocked_; }              // the owner did not take a message
  std::size_t packet_bytes_max() const;                  // received() needs at most this much at once
  void subscribe(const SessionOptions::Filter& filter);  // on this and all later connections
  void unsubscribe(const std::string& filter);
  // For filters with `follows_retained`: whether the flag of a new message says that the server retains it, and whether
  // a message is one that the server had retained before.
  bool tells_retained() const { return identifies_; }
  bool is_snapshot(const Publish& packet) const;
  bool subscribing() const { return !asked_.empty(); }
  // Messages are counted from 1 on, across connections.
  std::uint64_t last_message() const { return messages_; }
  std::size_t unacknowledged() const { return unacknowledged_.size(); }
  // Acknowledges all messages up to this one, in their order (MQTT 5, 4.6).
  void acknowledge_through(std::uint64_t message);
  // At QoS 1 and retained, as far as the server has that; returns a ticket. Code::full: the server takes no more before
  // it has answered. A message above the server's packet limit is not sent, and `published` tells packet_too_large.
  Result<std::uint64_t> publish(std::string_view topic, Bytes payload, bool retain = false, Properties properties = {});
  // At QoS 0: `published` never names the ticket. It takes no place, so the caller bounds how much it sends this way.
  // A message above the server's packet limit is treated as publish() treats it.
  Result<std::uint64_t> publish_unconfirmed(std::string_view topic, Bytes payload, Properties properties = {});
  std::size_t places() const { return ready() ? in_flight_max_ - in_flight_.size() : 0; }
  void say_goodbye();  // DISCONNECT; the session stays
  Version version() const { return version_; }
  void prefer_version_5() { version_ = Version::v5; }  // for the next connection

 private:
  enum class Phase : std::uint8_t { closed, connecting, subscribing, ready };
  struct Taken {
    std::uint64_t message;
    std::uint16_t id;
    std::uint64_t digest;
  };

  // A publish that gets no PUBACK is answered with the PINGRESP behind it, which keeps the answers in order.
  struct Ping {
    std::uint16_t publish_id = 0;  // 0: it only keeps the connection alive
    std::uint8_t reason = 0;
  };

  template <class Packet>
  void send(const Packet& packet);
  void connect();
  void send_subscribe(std::vector<std::string> wanted);
  void send_subscribe(std::vector<std::string> group, std::uint32_t id);
  void subscriptions_answered();
  void ping(Ping what);
  void on_pingresp();
  void answered(std::uint16_t publish_id, std::uint8_t reason);
  void send_unsubscribe(const std::vector<std::string>& filters);
  void fail(std::string why);
  bool handle(const Frame& frame, std::size_t missing_bytes = 0);
  void on_connack(const Connack& packet);
  void on_suback(const Suback& packet);
  bool on_publish(const Publish& packet, std::size_t missing_bytes);
  std::size_t take_large(Bytes data, std::size_t size);
  void tell_refused();
  Instant ping_due() const;
  std::uint16_t next_id();

  SessionOptions options_;
  SessionHandlers handlers_;
  Phase phase_ = Phase::closed;
  SessionEnd end_;
  Version version_ = Version::v5;
  ServerLimits limits_;
  WillStrength will_;
  std::deque<Ping> pings_;   // unanswered
  std::string weak_filter_;  // one for which the server granted only QoS 0
  bool spoke_5_ = false;     // once the server did, it is not asked in 3.1.1
  Instant now_{}, since_{}, sent_at_{}, heard_at_{}, pinged_at_{}, ask_again_at_ = never;
  bool identifies_ = false;  // the server takes subscription identifiers
  bool kept_ = false, awaits_pong_ = false;
  bool blocked_ = false;  // a message is to be offered again: until then nothing is heard
  std::uint64_t messages_ = 0;
  std::deque<Taken> unacknowledged_;
  std::deque<Taken> acknowledged_;                       // lately: the server may not have read it
  std::map<std::uint16_t, std::uint64_t> taken_before_;  // of earlier connections: the server may send it again
  std::map<std::string, SessionOptions::Filter> filters_;
  Subscriptions subscriptions_;
  std::set<std::string> awaiting_snapshots_;                 // filters between their two SUBSCRIBEs
  std::map<std::uint16_t, std::vector<std::string>> asked_;  // filters of unanswered SUBSCRIBEs, by packet id
  std::map<std::uint16_t, std::uint64_t> in_flight_;         // tickets of unanswered publishes, by packet id
  std::uint64_t last_ticket_ = 0;
  std::uint16_t last_id_ = 0;
  std::size_t in_flight_max_ = 0;
  std::size_t skip_ = 0;  // bytes of a packet that was too large
  Buffer out_;
};

}  // namespace edgelog::mqtt
