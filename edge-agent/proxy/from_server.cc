// What a session does with the server's packets, and the acknowledgements that it passes on.
#include <algorithm>

#include "edge-agent/proxy/proxy_session.h"
#include "edge-agent/proxy/translate.h"

namespace edgelog::agent {
using mqtt::Cut;
using mqtt::Type;
using mqtt::Version;

namespace {

constexpr std::size_t header_bytes_max = 5;
constexpr std::size_t plain_ack_bytes = 4;        // without a reason, it is the same in all versions
constexpr std::size_t server_part_max = 1 << 20;  // of a packet, apart from a payload
constexpr std::uint16_t window_max = 1000;

// `code`: as in MQTT 3. The server's own log shows the agent's address for every device.
std::string refusal_by_server(std::uint8_t code) {
  constexpr std::uint8_t bad_client_id = 2, bad_login = 4, not_authorized = 5;
  if (code == bad_login || code == not_authorized) return "was refused by the server; check its user name and password";
  return code == bad_client_id ? "was refused by the server; check its client id" : "was refused by the server";
}

}  // namespace

// A PUBLISH passes in whatever parts it comes.
std::size_t ProxySession::from_server(Instant now, Bytes data) {
  now_ = now;
  std::size_t used = 0;
  while (phase_ < Phase::closing && !version_refused_ && used < data.size()) {
    const Bytes rest = data.subspan(used);
    if (copy_rest_ > 0 || to_device_.in_packet()) {
      const std::size_t skipped = std::min(copy_rest_, rest.size());
      copy_rest_ -= skipped;
      used += skipped + to_device_.pass_rest(rest);
      continue;
    }
    const Cut cut = mqtt::cut_packet(rest, mqtt::packet_bytes_limit);
    const bool partial = cut.result == Cut::Result::incomplete;
    if (partial && rest.size() < header_bytes_max) return used;
    const Bytes part = rest.first(std::min(rest.size(), cut.bytes));
    if (!part.empty() && server_packet(mqtt::beginning(part), cut.bytes - part.size())) {
      used += part.size();
      continue;
    }
    if (partial && rest.size() < server_part_max) return used;
    fault_ = "got bytes from the server that are no MQTT packet";
    server_closed();
  }
  return data.size();
}

bool ProxySession::server_packet(const mqtt::Frame& frame, std::size_t missing) {
  if (missing > 0 && frame.type != Type::publish) return false;
  if (phase_ == Phase::connecting && frame.type != Type::auth) return server_connack(frame);
  switch (frame.type) {
    case Type::puback: return server_answers<mqtt::Puback>(frame);
    case Type::pubrec: return server_answers<mqtt::Pubrec>(frame);
    case Type::disconnect: return server_disconnects(frame), true;
    case Type::pubcomp:
      if (const auto sent = window_.complete(mqtt::packet_id(frame)); sent && sent->own) return true;
      if (!in_flight_ || !in_flight_->is_releasing(mqtt::packet_id(frame))) break;
      if (std::ranges::count(held_pubcomps_, mqtt::packet_id(frame)) == 0)
        held_pubcomps_.push_back(mqtt::packet_id(frame));
      return true;
    case Type::pingresp:
      if (device_pings_ == 0 && own_pings_ > 0) return --own_pings_, true;
      if (device_pings_ > 0) --device_pings_;
      break;
    default: break;
  }
  if (!translates()) return to_device_.add(frame.whole, missing), true;
  if (frame.type == Type::publish) return translate_delivery(frame, missing);
  if (frame.type == Type::suback || frame.type == Type::unsuback) copies_.subscriptions_changed();
  if (frame.type == Type::suback) return subscribing_.answered(frame, to_server_, to_device_);
  return to_version_3(frame, to_device_);
}

bool ProxySession::translate_delivery(const mqtt::Frame& frame, std::size_t missing) {
  mqtt::Publish packet;
  if (!decode(frame, Version::v5, packet) || (missing > 0 && packet.payload.size() < CopyFilter::compared_bytes))
    return false;
  if (!copies_.is_copy(now_, packet, missing)) return to_device_.encode(packet, Version::v311, missing), true;
  copy_rest_ = missing;
  if (packet.qos == mqtt::Qos::at_least_once) to_server_.encode(mqtt::Puback{{}, packet.id, 0, {}}, Version::v5);
  // A refusal ends the exchange without a PUBREL.
  if (packet.qos == mqtt::Qos::exactly_once)
    to_server_.encode(mqtt::Pubrec{{}, packet.id, mqtt::reason_failed, {}}, Version::v5);
  return true;
}

bool ProxySession::server_connack(const mqtt::Frame& frame) {
  mqtt::Connack packet;
  if (!decode(frame, server_version_, packet)) return false;
  if (translates()) {
    packet.reason = connack_in_version_3(packet.reason);
    version_refused_ = packet.reason == connack_in_version_3(mqtt::reason::unsupported_version);
    if (version_refused_) return true;
    mqtt::Connack old = packet;
    old.session_present = packet.session_present && !hello_.is_version_31();
    to_device_.encode(old, Version::v311);
  } else {
    to_device_.add(frame.whole);
  }
  if (packet.reason != 0) return fail(refusal_by_server(connack_in_version_3(packet.reason))), true;
  const mqtt::Properties& told = packet.properties;
  alias_max_ = told.topic_alias_maximum.value_or(0);
  server_takes_identifiers_ = told.subscription_ids_available != 0;
  asks_ = asks_ && told.maximum_qos != 0;
  window_.set_size(std::min(told.receive_maximum.value_or(window_max), window_max));
  server_keep_alive_ = seconds(told.server_keep_alive_s.value_or(hello_.keep_alive_s));
  keep_alive_ = translates() ? seconds(hello_.keep_alive_s) : server_keep_alive_;
  const bool persistent = hello_.version() != Version::v5 && !hello_.clean_start;
  session_expiry_s_ =
      told.session_expiry_s.value_or(hello_.properties.session_expiry_s.value_or(persistent ? mqtt::never_expires : 0));
  will_is_event_ = hello_.will && options_.is_event(hello_.will->topic);
  in_flight_ = options_.admit(translates() ? hello_.client_id : told.assigned_client_id.value_or(hello_.client_id));
  const bool cannot_say = hello_.is_version_31() && !translates();  // Its CONNACK has no such flag.
  in_flight_->connected(cannot_say ? persistent : packet.session_present, session_expiry_s_ > 0);
  heard_at_ = sent_at_ = now_;
  enter(Phase::connected);
  return true;
}

void ProxySession::server_disconnects(const mqtt::Frame& frame) {
  if (!translates()) last_to_device_.assign(frame.whole.begin(), frame.whole.end());
  mqtt::Disconnect packet;
  if (decode(frame, server_version_, packet) && packet.reason != mqtt::reason::server_shutting_down &&
      packet.reason != mqtt::reason::session_taken_over)
    server_publishes_will();
  if (packet.reason == mqtt::reason::packet_too_large) fault_ = "sent a packet above the server's max_packet_size";
  server_closed();
}

template <class Ack>
bool ProxySession::server_answers(const mqtt::Frame& frame) {
  Ack packet;
  if (!decode(frame, server_version_, packet)) return false;
  const bool refused = packet.reason >= mqtt::reason_failed;
  const auto sent = window_.answer(packet.id, refused);
  if (!sent) return true;
  if (sent->on_will_topic) will_topic_allowed_ = !refused;
  if (sent->own && sent->answered) release_at_server(packet.id);
  // A full queue is no verdict on the event, and these senders cannot be told to try again.
  const bool only_busy = packet.reason == mqtt::reason::quota_exceeded && (sent->own || translates());
  Buffer due;
  if (!sent->event)
    acks_.ready({packet.id, false}, frame.whole);
  else if (const auto lost = in_flight_->answered(packet.id, only_busy ? 0 : packet.reason, frame.whole, due))
    options_.refused(lost->topic, packet.reason);
  acknowledge(due);
  return true;
}

void ProxySession::release_at_server(std::uint16_t id) {
  mqtt::Pubrel packet;
  packet.id = id;
  to_server_.encode(packet, server_version_);
  window_.add(id, {.qos = mqtt::Qos::exactly_once, .own = true, .answered = true});
}

// P3
void ProxySession::acknowledge(Bytes packets) {
  const auto send = [this](const mqtt::Frame& ack) {
    if (ack.whole.size() == plain_ack_bytes) return to_device_.add(ack.whole);
    ack.type == Type::puback ? send_ack<mqtt::Puback>(ack) : send_ack<mqtt::Pubrec>(ack);
  };
  do {
    if (!packets.empty()) {
      const mqtt::Frame frame = mqtt::cut_packet(packets, mqtt::packet_bytes_limit).frame;
      ASSERT(!frame.whole.empty());
      const AckOrder::Key key{mqtt::packet_id(frame), true};
      acks_.take_turn(key) ? send(frame) : acks_.ready(key, frame.whole);
      packets = packets.subspan(frame.whole.size());
    }
    for (Buffer next = acks_.next(); !next.empty(); next = acks_.next()) send(mqtt::beginning(next));
  } while (!packets.empty());
  for (const std::uint16_t id : std::exchange(held_pubcomps_, {})) {
    if (in_flight_->is_releasing(id))
      held_pubcomps_.push_back(id);
    else
      to_device_.encode(mqtt::Pubcomp{{}, id, 0, {}}, hello_.version());
  }
}

template <class Ack>
void ProxySession::send_ack(const mqtt::Frame& frame) {
  Ack packet;
  ASSERT(decode(frame, Version::v5, packet));  // one of MQTT 3 is valid in MQTT 5
  const mqtt::Properties& wishes = hello_.properties;
  if (wishes.request_problem_information == 0 || frame.whole.size() > wishes.maximum_packet_size.value_or(UINT32_MAX))
    packet.properties = {};
  to_device_.encode(packet, hello_.version());
  // After the agent's refusal the device sends no PUBREL, but the server still waits for one.
  if (Ack::type == Type::pubrec && packet.reason == InFlight::refused_by_agent && hello_.version() == Version::v5 &&
      phase_ < Phase::closing) {
    in_flight_->released(packet.id);
    release_at_server(packet.id);
  }
}

}  // namespace edgelog::agent
