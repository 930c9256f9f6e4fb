// The life of a session: its phases, its timers and its will.
#include "edge-agent/proxy/proxy_session.h"

#include <algorithm>
#include <utility>

#include "edge-agent/proxy/translate.h"

namespace edgelog::agent {
namespace {

constexpr Duration hello_timeout = seconds(20), connack_timeout = seconds(60), packet_timeout = seconds(60);
constexpr Duration leaving_timeout = seconds(20);  // for the server's last answers
constexpr Duration closing_timeout = seconds(2);   // for the log, before the device's last acknowledgements

}  // namespace

void ProxySession::enter(Phase phase) {
  phase_ = phase;
  since_ = now_;
}

void ProxySession::connect(bool ask) {
  ASSERT(phase_ == Phase::introduced || phase_ == Phase::connecting);
  phase_ = Phase::connecting;
  asks_ = ask;
  version_refused_ = false;
  server_version_ = ask ? mqtt::Version::v5 : hello_.version();
  if (!translates()) return to_server_.add(hello_bytes_);
  // MQTT 5 would accept both.
  if (hello_.client_id.empty() && (!hello_.clean_start || hello_.is_version_31()))
    return refuse(mqtt::reason::bad_client_id);
  if (hello_.password && !hello_.user && !hello_.is_version_31()) return fail("sent a password without a user name");
  to_server_.encode(connect_in_version_5(hello_), server_version_);
}

void ProxySession::refuse(std::uint8_t reason) {
  mqtt::Connack refusal;
  refusal.reason = hello_.version() == mqtt::Version::v5 ? reason : connack_in_version_3(reason);
  to_device_.encode(refusal, hello_.version());
  enter(Phase::closed);
}

void ProxySession::fail(std::string why) {
  fault_ = std::move(why);
  if (phase_ != Phase::connected) return enter(Phase::closed);
  say_goodbye(mqtt::reason::protocol_error);
}

void ProxySession::dismiss(std::uint8_t reason, std::string why) {
  if (phase_ > Phase::connected) return;
  fault_ = std::move(why);
  if (phase_ == Phase::opened) return enter(Phase::closed);
  phase_ == Phase::connected ? say_goodbye(reason) : refuse(reason);
}

void ProxySession::say_goodbye(std::uint8_t reason) {
  mqtt::Disconnect packet;
  packet.reason = reason;
  if (hello_.version() == mqtt::Version::v5) encode(packet, mqtt::Version::v5, last_to_device_);
  enter(Phase::leaving);
}

void ProxySession::server_closed() {
  if (phase_ == Phase::connecting) return refuse(mqtt::reason::server_unavailable);
  if (phase_ >= Phase::closing) return;
  if (will_is_event_ && successor_ == Successor::none) missed_will_ = true;
  in_flight_->drop_unanswered();
  enter(Phase::closing);
}

void ProxySession::advance(Instant now) {
  now_ = now;
  read_input();
  if (now >= timeout_at()) time_out();
  if (phase_ == Phase::opened && device_gone_) enter(Phase::closed);
  if (phase_ == Phase::connected) look_for_departure();
  if (phase_ == Phase::leaving) leave();
  if (phase_ == Phase::closing && (device_gone_ || acks_.empty() || in_flight_->idle())) enter(Phase::closed);
  if (phase_ == Phase::closed) to_device_.add(std::exchange(last_to_device_, {}));
  if (!to_server_.empty()) sent_at_ = now;
  if (now >= ping_at()) ping_server();
}

// ---- timers

Instant ProxySession::deadline() const {
  const bool will_waits = phase_ == Phase::leaving && will_at() > now_;
  return std::min({timeout_at(), ping_at(), will_waits ? will_at() : never});
}

Instant ProxySession::timeout_at() const {
  switch (phase_) {
    case Phase::opened: return since_ + hello_timeout;
    case Phase::introduced:
    case Phase::connecting: return since_ + connack_timeout;
    case Phase::leaving: return will_at() + leaving_timeout;
    case Phase::closing: return since_ + closing_timeout;
    case Phase::closed: return never;
    case Phase::connected: break;
  }
  const Instant silent = keep_alive_.value() > 0 ? heard_at_ + Duration{keep_alive_.value() * 3 / 2} : never;
  return std::min(silent, input_.empty() ? never : heard_at_ + packet_timeout);
}

void ProxySession::time_out() {
  if (phase_ == Phase::opened) return fail("sent no CONNECT within 20 s");
  if (phase_ < Phase::connected) return fail("got no answer to its CONNECT from the server");
  if (phase_ == Phase::leaving) return fail("left, and the server did not answer its last publishes");
  if (phase_ == Phase::closing) return enter(Phase::closed);
  device_closed();  // it may not read either, and would hold up the server's answers
  if (!input_.empty())
    fault_ = stalled_ ? "got no answer to its publishes from the server" : "stopped in the middle of a packet";
  enter(Phase::leaving);
}

// P5: the proxy enforces the device's keep-alive, so the server must not.
Instant ProxySession::ping_at() const {
  const bool open = phase_ == Phase::connected || phase_ == Phase::leaving;
  return open && server_keep_alive_.value() > 0 ? sent_at_ + Duration{server_keep_alive_.value() * 3 / 4} : never;
}

void ProxySession::ping_server() {
  to_server_.encode(mqtt::Pingreq{}, server_version_);
  ++own_pings_;
  sent_at_ = now_;
  unconfirmed_ = false;
}

// ---- the end

bool ProxySession::drained() const {
  return phase_ >= Phase::closing ||
         (phase_ == Phase::connected && ((!stalled_ && window_.awaited() == 0) || to_server_.in_packet()));
}

void ProxySession::look_for_departure() {
  if (stalled_) return;
  if (device_gone_) return enter(Phase::leaving);
  // As in Mosquitto, a client that resumes its session causes no will.
  const bool session_ends =
      successor_ == Successor::starts_clean || (successor_ == Successor::resumes && session_expiry_s_ == 0);
  if (session_ends && will_is_event_) return device_closed(), enter(Phase::leaving);
  if (!deferred_ || deferring_ || !acks_.empty()) return;
  fault_ = "has to resend the events that found the log full";
  will_is_event_ = false;
  encode(mqtt::Disconnect{}, server_version_, last_to_server_);
  say_goodbye(mqtt::reason::server_busy);
}

// P4: collects the server's answers, publishes the will, and disconnects.
void ProxySession::leave() {
  if (to_server_.in_packet()) {  // nothing can follow the packet that the device broke off
    if (window_.awaited() > 1) return;
    server_publishes_will();
    return server_closed();
  }
  if (unconfirmed_) ping_server();
  if (window_.awaited() > 0 || own_pings_ > 0 || subscribing_.busy()) return;
  if (now_ < will_at() && successor_ == Successor::none) return device_closed();
  if (will_is_event_) publish_will();
  if (window_.awaited() > 0) return;
  to_server_.add(last_to_server_);
  server_closed();
}

// After the will's delay, or when the session expires (MQTT 5, 3.1.3.2.2).
Instant ProxySession::will_at() const {
  if (!will_is_event_) return since_;
  return since_ + seconds(std::min(hello_.will->properties.will_delay_s.value_or(0), session_expiry_s_));
}

mqtt::Publish ProxySession::will_packet() const {
  const mqtt::Will& will = *hello_.will;
  mqtt::Publish packet{
      .retain = will.retain, .topic = will.topic, .properties = will.properties, .payload = will.payload};
  packet.properties.will_delay_s.reset();
  return packet;
}

// The server's own will would bring no verdict. So the proxy publishes it, and withdraws that one by a DISCONNECT.
void ProxySession::publish_will() {
  const bool resumed_in_time = now_ < will_at() && successor_ == Successor::resumes;
  const auto waited_s = static_cast<std::uint32_t>(to_millis(std::min(now_, will_at()) - since_) / 1000);
  mqtt::Disconnect goodbye;
  if (session_expiry_s_ != mqtt::never_expires) goodbye.properties.session_expiry_s = session_expiry_s_ - waited_s;
  last_to_server_.clear();
  encode(goodbye, server_version_, last_to_server_);
  will_is_event_ = false;
  since_ = now_;
  if (resumed_in_time || window_.free_id() == 0) return;
  mqtt::Publish packet = will_packet();
  const mqtt::Qos qos = std::max(hello_.will->qos, asks_ ? mqtt::Qos::at_least_once : mqtt::Qos::at_most_once);
  if (qos != mqtt::Qos::at_most_once) {
    packet.id = window_.free_id();
    window_.add(packet.id, {.qos = qos, .own = true, .event = true});
  }
  keep_event(packet, packet.topic, 0);
  packet.qos = qos;
  to_server_.encode(packet, server_version_);
}

// An earlier verdict on the same topic has to do.
void ProxySession::server_publishes_will() {
  if (will_is_event_ && will_at() == since_ && (will_topic_allowed_ || !asks_))
    keep_event(will_packet(), hello_.will->topic, 0);
  else
    missed_will_ = will_is_event_;
  will_is_event_ = false;
}

}  // namespace edgelog::agent
