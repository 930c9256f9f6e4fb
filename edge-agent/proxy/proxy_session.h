#pragma once
// One device's connection through the proxy to the site's MQTT server. Bytes and time in, bytes out; README.md has the
// states and invariants. Owner's thread. After any other call the owner calls advance() and writes both outputs.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/time.h"
#include "edge-agent/proxy/ack_order.h"
#include "edge-agent/proxy/in_flight.h"
#include "edge-agent/proxy/overlaps.h"
#include "edge-agent/proxy/packet_queue.h"
#include "edge-agent/proxy/server_window.h"

namespace edgelog::agent {

struct ProxySessionOptions {
  std::size_t payload_bytes_max = 512 << 10;  // of an event's payload, no more than this and one byte is kept
  std::function<bool(std::string_view topic)> is_event;
  // The server accepted the client; returns what it had in flight before. An empty id is a client without a session.
  std::function<std::shared_ptr<InFlight>(std::string_view client_id)> admit;
  std::function<void(std::string_view topic, std::uint8_t reason)> refused;  // an event, by the server
};

class ProxySession {
 public:
  enum class Phase : std::uint8_t { opened, introduced, connecting, connected, leaving, closing, closed };

  ProxySession(ProxySessionOptions options, Instant now) : options_(std::move(options)), now_(now), since_(now) {}
  ProxySession(const ProxySession&) = delete;  // hello_ points into it
  ProxySession& operator=(const ProxySession&) = delete;

  // Keeps what cannot pass yet. Empty `data` only restarts the keep-alive timer.
  void from_device(Instant now, Bytes data);
  // Returns how many bytes it used; the rest is to be offered again with what comes next.
  std::size_t from_server(Instant now, Bytes data);
  // Sends the CONNECT on a new connection to the server. `ask`: obtain the server's verdict on every event.
  void connect(bool ask);
  void device_closed() { device_gone_ = true; }
  void server_closed();
  // Ends the connection with this reason of MQTT 5, as a refusal if it has no CONNACK yet. `why` is for take_fault().
  void dismiss(std::uint8_t reason, std::string why);
  // The same client connects again. Its new connection waits until drained().
  void replace(bool clean_start) { successor_ = clean_start ? Successor::starts_clean : Successor::resumes; }
  // While set, events with QoS 1 and 2 pass but are neither kept nor acknowledged. If there were any, the connection
  // ends after it is cleared, so that the device resends them.
  void defer_events(bool defer) { deferring_ = defer; }
  void acknowledge(Bytes packets);  // from InFlight

  void advance(Instant now);  // also due at deadline()
  Instant deadline() const;
  Buffer take_for_device() { return to_device_.take(); }
  Buffer take_for_server() { return to_server_.take(); }
  // Why the proxy ends the connection, once.
  std::string take_fault() { return std::exchange(fault_, {}); }

  Phase phase() const { return phase_; }
  const mqtt::Connect& hello() const { return hello_; }  // from `introduced` on
  mqtt::Version server_version() const { return server_version_; }
  bool translates() const { return server_version_ != hello_.version(); }
  bool version_refused() const { return version_refused_; }  // of a translated CONNECT: connect(false) may follow
  bool device_gone() const { return device_gone_; }
  // The server may have published a will on an event topic, which is not stored for lack of a verdict.
  bool has_missed_will() const { return missed_will_; }
  bool drained() const;
  bool waits_for_server() const { return stalled_; }  // input_bytes() begin with a packet that cannot pass yet
  std::size_t input_bytes() const { return input_.size(); }
  std::size_t hello_bytes() const { return hello_bytes_.size(); }

 private:
  enum class Successor : std::uint8_t { none, resumes, starts_clean };
  struct Alias {
    std::string topic;
    bool told = false;  // the server knows it
  };

  // from_device.cc. `missing`: bytes of the packet behind `frame`. False: the packet has to wait.
  void read_input();
  std::size_t device_packets(Bytes data);
  bool device_packet(const mqtt::Frame& frame, std::size_t missing);
  void introduce(const mqtt::Frame& frame);
  void device_disconnects(const mqtt::Frame& frame);
  bool device_publishes(const mqtt::Frame& frame, std::size_t missing);
  Alias* alias_of(const mqtt::Publish& packet);
  Bytes kept_of(const mqtt::Publish& packet) const;
  bool keep_event(const mqtt::Publish& packet, std::string_view topic, std::size_t missing);

  // from_server.cc. False: malformed, or more of it is needed.
  bool server_packet(const mqtt::Frame& frame, std::size_t missing);
  bool translate_delivery(const mqtt::Frame& frame, std::size_t missing);
  bool server_connack(const mqtt::Frame& frame);
  void server_disconnects(const mqtt::Frame& frame);
  template <class Ack>
  bool server_answers(const mqtt::Frame& frame);
  template <class Ack>
  void send_ack(const mqtt::Frame& frame);
  void release_at_server(std::uint16_t id);

  // proxy_session.cc
  void enter(Phase phase);
  void refuse(std::uint8_t reason);
  void fail(std::string why);
  void say_goodbye(std::uint8_t reason);
  void time_out();
  Instant timeout_at() const;
  Instant ping_at() const;
  void ping_server();
  void look_for_departure();
  void leave();
  Instant will_at() const;
  void publish_will();
  void server_publishes_will();
  mqtt::Publish will_packet() const;

  ProxySessionOptions options_;
  Phase phase_ = Phase::opened;
  Instant now_, since_;  // `since_`: the phase began
  std::string fault_;
  std::shared_ptr<InFlight> in_flight_;  // from `connected` on

  // The device's side.
  Buffer hello_bytes_, input_;
  mqtt::Connect hello_;
  PacketQueue to_device_;
  AckOrder acks_;
  std::vector<std::uint16_t> held_pubcomps_;  // P8
  std::map<std::uint16_t, Alias> aliases_;
  std::size_t skip_ = 0;  // bytes of a resend that the server has already
  Instant heard_at_{};
  Duration keep_alive_{};  // 0: none
  bool stalled_ = false, device_gone_ = false, deferring_ = false, deferred_ = false;

  // The server's side.
  mqtt::Version server_version_ = mqtt::Version::v5;
  PacketQueue to_server_;
  ServerWindow window_;
  std::uint16_t alias_max_ = 0;
  std::size_t device_pings_ = 0, own_pings_ = 0;  // unanswered
  Instant sent_at_{};
  Duration server_keep_alive_{};
  bool asks_ = false, version_refused_ = false;
  bool unconfirmed_ = false;  // no answer will show that the server has read the last publish

  // Translation.
  SplitSubscribe subscribing_;
  CopyFilter copies_;
  std::size_t copy_rest_ = 0;  // bytes of a copy that does not pass
  bool server_takes_identifiers_ = true;

  // The end.
  Successor successor_ = Successor::none;
  std::uint32_t session_expiry_s_ = 0;
  bool will_is_event_ = false;  // and is neither published nor withdrawn
  bool missed_will_ = false;
  bool will_topic_allowed_ = false;         // the server accepted the device's last publish on it
  Buffer last_to_server_, last_to_device_;  // DISCONNECT, if any
};

}  // namespace edgelog::agent
