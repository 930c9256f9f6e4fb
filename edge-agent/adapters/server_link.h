#pragma once
// An MQTT connection over Paho to one of several servers: when it fails, or on move_on(), the next server is tried.
// Loop thread.
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/prng.h"
#include "common/mqtt/io/mqtt_client.h"
#include "common/mqtt/io/mqtt_retry.h"
#include "common/net/loopback_relay.h"
#include "common/net/resolver.h"
#include "edge-agent/agent/danger_pace.h"
#include "edge-agent/agent/server_ring.h"

namespace edgelog::agent {

class ServerLink {
 public:
  // `options` without host and port. Every connection subscribes to `filters`.
  ServerLink(io::Loop& loop, io::MqttOptions options, ServerRing ring, std::vector<std::string> filters,
             io::MqttHandlers handlers);
  void start() { resolve(); }
  // Leaves the present server; `disconnected` is called with the reason.
  void move_on(const std::string& reason, io::Culprit culprit);
  // Other servers for the next connection. False during a DNS lookup: call it again later.
  bool use(ServerRing ring);
  // As in Uplink. While there is one, no attempt waits for its turn.
  void set_danger(std::optional<Instant> raised_at);
  bool has_danger() const { return danger_.has_value(); }

  // Changes the filters of this and all later connections.
  void subscribe(const std::string& filter);
  void unsubscribe(const std::string& filter);

  bool connected() const { return connected_; }
  Result<std::uint64_t> publish(const std::string& topic, Bytes payload, bool retain = false,
                                const io::UserProperties& properties = {});
  // At QoS 0, without `published`. Nothing where that is not possible: use publish() then.
  std::optional<std::uint64_t> publish_unconfirmed(const std::string& topic, Bytes payload,
                                                   const io::UserProperties& properties, bool retain = false);
  // These five are of the present connection, and need one.
  const mqtt::ServerLimits& limits() const { return client_->limits(); }
  io::Transfer transfer() const { return client_->transfer(); }
  Instant crowded_until() const { return client_->crowded_until(); }
  void discard_unsent() { client_->discard_unsent(); }
  bool needs_smaller_packets() const { return segments_.is_hopeless(client_->path_signs()); }
  // A sentence if the path is known to drop large packets; else empty.
  std::string packet_note() const;
  // As the last handshake measured it.
  Duration round_trip() const { return timeouts_->round_trip(); }
  std::size_t servers() const { return ring_.size(); }
  const std::string& address() const { return address_; }  // of the present server, for messages

 private:
  void resolve();
  void connect_next();
  void connect();
  io::MqttHandlers client_handlers();
  void failed(const std::string& reason, io::Culprit culprit);
  void plan_hurry();
  void hurry();
  void choose_segments(Instant now);
  Duration next_pause();

  io::Loop& loop_;
  const io::MqttOptions options_;
  ServerRing ring_;
  std::vector<std::string> filters_;
  const io::MqttHandlers handlers_;
  const std::shared_ptr<io::HandshakeTimeouts> timeouts_ = std::make_shared<io::HandshakeTimeouts>();
  io::SegmentSize segments_;
  Prng chance_;
  DangerPace pace_;
  std::optional<Instant> danger_;
  io::Resolver resolver_;
  io::Alarm next_, again_;  // for the next server, and for the present one
  io::Alarm hurry_;
  ServerAddress server_;
  std::size_t lookups_ = 0;   // under way
  std::size_t failures_ = 0;  // since the last session that lasted
  Instant connected_at_{}, resolved_at_{};
  bool connected_ = false;
  bool server_failed_ = false;   // since the last session, and not only the path to it
  bool awaits_turn_ = false;     // next_ is set; until then the present server may be tried again
  bool left_ = false;            // the client's events no longer count
  bool client_retries_ = false;  // there was only one server when it was made
  std::string address_;
  std::unique_ptr<io::MqttClient> client_;
};

}  // namespace edgelog::agent
