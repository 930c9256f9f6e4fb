#pragma once
// Plays the server's half of one connection, for an input without a server. It reads what a ProxySession would send to
// a server, and accepts every publish; the session still holds an event's acknowledgement until the event is durable.
// It passes nothing on and retains nothing. Pure; owner's thread.
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "edge-agent/proxy/device_sessions.h"
#include "edge-agent/proxy/packet_queue.h"

namespace edgelog::agent {

class StandIn {
 public:
  struct Objection {
    std::uint8_t reason;  // of MQTT 5
    std::string what;     // the client did
  };
  struct Receipt {
    std::uint16_t id;
    bool refused;
  };

  static std::optional<Objection> objection_to(const mqtt::Connect& hello);
  // Opens the session of a client that has logged in, and answers its CONNECT. The owner closes that session.
  // `spare_id` is for a client without an id.
  StandIn(DeviceSessions& sessions, std::uint64_t connection, const mqtt::Connect& hello, const std::string& spare_id,
          Instant now);

  // From ProxySession::take_for_server(): whole packets, except for the payload of a large PUBLISH.
  void receive(Instant now, Bytes data);
  // For ProxySession::from_server().
  Buffer take_answers() { return answers_.take(); }
  std::size_t answer_bytes() const { return answers_.size(); }
  // Why the connection has to end, once.
  std::optional<Objection> take_objection() { return std::exchange(objection_, {}); }
  // Whether the answers tell of the client's session or subscriptions, once.
  bool take_session_answered() { return std::exchange(session_answered_, false); }

  bool has_room(std::string_view topic, Bytes payload) const;
  // Sends a message of the agent's own, for which there is room. Returns its packet id; 0 without `acknowledged`.
  std::uint16_t deliver(std::string_view topic, Bytes payload, bool acknowledged);
  std::vector<Receipt> take_receipts() { return std::exchange(receipts_, {}); }

 private:
  bool answer(Instant now, const mqtt::Frame& frame, std::size_t missing);
  bool answer_publish(Instant now, const mqtt::Frame& frame, std::size_t missing);
  std::string_view topic_of(const mqtt::Publish& packet);
  bool answer_subscribe(Instant now, const mqtt::Frame& frame);
  std::uint8_t grant(const mqtt::Subscription& wish);
  bool answer_unsubscribe(const mqtt::Frame& frame);
  bool answer_release(const mqtt::Frame& frame);
  bool note_receipt(const mqtt::Frame& frame);
  bool note_disconnect(const mqtt::Frame& frame);

  DeviceSessions& sessions_;
  const std::uint64_t connection_;
  const mqtt::Version version_;
  const bool version_31_;
  const std::size_t deliveries_max_, packet_bytes_max_;
  PacketQueue answers_;
  std::size_t missing_ = 0;  // of a large PUBLISH
  Buffer late_answer_;       // to that one, once all of it has come
  std::map<std::uint16_t, std::string> aliases_;
  std::set<std::uint16_t> delivered_;  // and not acknowledged
  std::uint16_t last_id_ = 0;
  std::vector<Receipt> receipts_;
  std::optional<Objection> objection_;
  bool connect_seen_ = false, session_answered_ = true;
};

}  // namespace edgelog::agent
