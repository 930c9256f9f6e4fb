#include "edge-agent/proxy/stand_in.h"

#include <algorithm>

#include "edge-agent/mapping/topic_filters.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t client_id_bytes_max = 1024;
constexpr std::uint16_t stand_in_aliases_max = 16, stand_in_deliveries_max = 64;
constexpr std::size_t delivery_overhead = 10;  // fixed header, topic length, packet id and empty properties
constexpr std::uint8_t no_such_subscription = 0x11, bad_authentication_method = 0x8c;

std::uint32_t session_expiry_of(const mqtt::Connect& hello) {
  if (hello.version() == mqtt::Version::v5) return hello.properties.session_expiry_s.value_or(0);
  return hello.clean_start ? 0 : mqtt::never_expires;
}

template <class Ack>
Ack ack_of(std::uint16_t id, std::uint8_t reason = 0) {
  Ack packet;
  packet.id = id;
  packet.reason = reason;
  return packet;
}

}  // namespace

std::optional<StandIn::Objection> StandIn::objection_to(const mqtt::Connect& hello) {
  if (hello.client_id.size() > client_id_bytes_max)
    return Objection{mqtt::reason::bad_client_id, "has a client id of more than 1,024 bytes"};
  if (hello.client_id.empty() && hello.version() != mqtt::Version::v5 && !hello.clean_start)
    return Objection{mqtt::reason::bad_client_id, "asks for a lasting session without a client id"};
  if (mqtt::has_authentication_method(hello.properties))
    return Objection{bad_authentication_method, "asks for an authentication method; use a user name and a password"};
  if (hello.will && (hello.will->topic.empty() || hello.will->topic.find_first_of("+#") != std::string_view::npos))
    return Objection{mqtt::reason::bad_topic, "has a will whose topic is empty or has a wildcard"};
  return std::nullopt;
}

StandIn::StandIn(DeviceSessions& sessions, std::uint64_t connection, const mqtt::Connect& hello,
                 const std::string& spare_id, Instant now)
    : sessions_(sessions),
      connection_(connection),
      version_(hello.version()),
      version_31_(hello.is_version_31()),
      deliveries_max_(std::min(hello.properties.receive_maximum.value_or(UINT16_MAX), stand_in_deliveries_max)),
      packet_bytes_max_(hello.properties.maximum_packet_size.value_or(mqtt::packet_bytes_limit)) {
  const DeviceSessions::Name name{std::string(hello.user.value_or("")),
                                  hello.client_id.empty() ? spare_id : std::string(hello.client_id)};
  mqtt::Connack packet;
  packet.session_present =
      sessions_.open(name, {connection, hello.clean_start, session_expiry_of(hello)}, now) && !version_31_;
  if (hello.client_id.empty()) packet.properties.assigned_client_id = spare_id;
  packet.properties.topic_alias_maximum = stand_in_aliases_max;
  packet.properties.subscription_ids_available = 0;
  packet.properties.shared_subscriptions_available = 0;
  answers_.encode(packet, version_);
}

void StandIn::receive(Instant now, Bytes data) {
  while (!data.empty()) {
    if (missing_ > 0) {
      const std::size_t skipped = std::min(missing_, data.size());
      data = data.subspan(skipped);
      missing_ -= skipped;
      if (missing_ == 0) answers_.add(std::exchange(late_answer_, {}));
      continue;
    }
    const std::size_t bytes = mqtt::cut_packet(data, mqtt::packet_bytes_limit).bytes;
    const mqtt::Frame frame = mqtt::beginning(data.first(std::min(bytes, data.size())));
    data = data.subspan(frame.whole.size());
    missing_ = bytes - frame.whole.size();
    if (!answer(now, frame, missing_) && !objection_)
      objection_ = {mqtt::reason::protocol_error, std::string("sent a malformed or unexpected ") + name(frame.type)};
  }
}

bool StandIn::answer(Instant now, const mqtt::Frame& frame, std::size_t missing) {
  mqtt::Frame control = frame;
  if (version_31_) control.flags = 2;  // MQTT 3.1 may set DUP on these
  switch (frame.type) {
    case mqtt::Type::connect: return !std::exchange(connect_seen_, true);
    case mqtt::Type::publish: return answer_publish(now, frame, missing);
    case mqtt::Type::puback: return note_receipt(frame);
    case mqtt::Type::pubrel: return answer_release(control);
    case mqtt::Type::subscribe: return answer_subscribe(now, control);
    case mqtt::Type::unsubscribe: return answer_unsubscribe(control);
    case mqtt::Type::pingreq: return answers_.encode(mqtt::Pingresp{}, version_), true;
    case mqtt::Type::disconnect: return note_disconnect(frame);
    default: return false;
  }
}

// ---- publishes

// Even one without a topic gets its answer, for which the session would wait.
bool StandIn::answer_publish(Instant now, const mqtt::Frame& frame, std::size_t missing) {
  mqtt::Publish packet;
  if (!decode(frame, version_, packet)) return false;
  const std::string_view topic = topic_of(packet);
  if (!topic.empty()) sessions_.published(connection_, topic, now);
  if (!topic.empty() && packet.retain && !packet.payload.empty()) sessions_.retained(connection_, topic);
  const auto send = [&](const auto& ack) {
    missing > 0 ? encode(ack, version_, late_answer_) : answers_.encode(ack, version_);
  };
  const std::uint8_t reason = topic.empty() ? mqtt::reason::bad_topic : 0;
  if (packet.qos == mqtt::Qos::at_least_once) send(ack_of<mqtt::Puback>(packet.id, reason));
  if (packet.qos == mqtt::Qos::exactly_once) send(ack_of<mqtt::Pubrec>(packet.id, reason));
  return !topic.empty();
}

// Empty if the packet has none, or an alias that it may not use.
std::string_view StandIn::topic_of(const mqtt::Publish& packet) {
  const auto alias = packet.properties.topic_alias;
  if (!alias) return packet.topic;
  if (*alias == 0 || *alias > stand_in_aliases_max) return {};
  std::string& topic = aliases_[*alias];
  if (!packet.topic.empty()) topic = packet.topic;
  return topic;
}

// The session's InFlight knows which events await their PUBREL.
bool StandIn::answer_release(const mqtt::Frame& frame) {
  mqtt::Pubrel packet;
  if (!decode(frame, version_, packet)) return false;
  answers_.encode(ack_of<mqtt::Pubcomp>(packet.id), version_);
  return true;
}

bool StandIn::note_disconnect(const mqtt::Frame& frame) {
  mqtt::Disconnect packet;
  if (!decode(frame, version_, packet)) return false;
  // MQTT 5, 3.14.2.2.2: a session cannot become a lasting one at its end.
  if (packet.properties.session_expiry_s && sessions_.is_stored(connection_))
    sessions_.set_expiry(connection_, *packet.properties.session_expiry_s);
  return true;
}

// ---- subscriptions

bool StandIn::answer_subscribe(Instant now, const mqtt::Frame& frame) {
  mqtt::Subscribe packet;
  if (!decode(frame, version_, packet)) return false;
  Buffer reasons;
  for (const mqtt::Subscription& wish : packet.subscriptions) {
    const bool is_new = !sessions_.subscribes(connection_, wish.filter);
    const std::uint8_t reason = grant(wish);
    if (is_new && reason < mqtt::reason_failed) sessions_.look_for_retained(wish.filter, now);
    reasons.push_back(std::byte{version_ == mqtt::Version::v5 ? reason : std::min(reason, mqtt::reason_failed)});
  }
  answers_.encode(mqtt::Suback{{}, packet.id, {}, reasons}, version_);
  return session_answered_ = true;
}

// Grants the QoS that is asked for, since some clients take less for a failure. Deliveries have QoS 1 at most.
std::uint8_t StandIn::grant(const mqtt::Subscription& wish) {
  const auto qos = static_cast<std::uint8_t>(wish.options & 3);
  if (qos == 3 || !valid_filter(wish.filter)) return mqtt::reason::bad_filter;
  if (wish.filter.starts_with("$share/")) return mqtt::reason::no_shared_subscriptions;
  return sessions_.subscribe(connection_, wish.filter, qos) ? qos : mqtt::reason::quota_exceeded;
}

bool StandIn::answer_unsubscribe(const mqtt::Frame& frame) {
  mqtt::Unsubscribe packet;
  if (!decode(frame, version_, packet)) return false;
  Buffer reasons;
  for (const std::string_view filter : packet.filters)
    reasons.push_back(sessions_.unsubscribe(connection_, filter) ? std::byte{0} : std::byte{no_such_subscription});
  answers_.encode(mqtt::Unsuback{{}, packet.id, {}, reasons}, version_);
  return session_answered_ = true;
}

// ---- the agent's own messages

bool StandIn::has_room(std::string_view topic, Bytes payload) const {
  return delivered_.size() < deliveries_max_ && topic.size() <= mqtt::text_bytes_max &&
         topic.size() + payload.size() + delivery_overhead <= packet_bytes_max_;
}

std::uint16_t StandIn::deliver(std::string_view topic, Bytes payload, bool acknowledged) {
  ASSERT(has_room(topic, payload));
  mqtt::Publish packet;
  packet.topic = topic;
  packet.payload = payload;
  if (acknowledged) {
    packet.qos = mqtt::Qos::at_least_once;
    do packet.id = ++last_id_;
    while (packet.id == 0 || !delivered_.insert(packet.id).second);
  }
  answers_.encode(packet, version_);
  return packet.id;
}

bool StandIn::note_receipt(const mqtt::Frame& frame) {
  mqtt::Puback packet;
  if (!decode(frame, version_, packet)) return false;
  if (delivered_.erase(packet.id) > 0) receipts_.push_back({packet.id, packet.reason >= mqtt::reason_failed});
  return true;
}

}  // namespace edgelog::agent
