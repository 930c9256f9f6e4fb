#include "edge-agent/proxy/proxy_session.h"

#include <algorithm>
#include <utility>

namespace edgelog::agent {
namespace {

using mqtt::Cut;
using mqtt::Type;

constexpr std::size_t publish_overhead_max = 160 << 10;  // header, topic, packet id and properties of a PUBLISH
constexpr std::size_t header_bytes_max = 5;
constexpr std::size_t answer_bytes_max = 256 << 10;  // of a CONNACK, PUBACK or PUBREC: their properties

// What else may come in on an MQTT port.
std::string_view other_protocol(Bytes data) {
  const auto first = std::to_integer<unsigned>(data[0]);
  if (first == 0x16) return "speaks TLS, and this port takes MQTT without encryption";
  if (first >= 'A' && first <= 'Z') return "speaks HTTP or a websocket, and this port takes MQTT over TCP";
  return "does not begin with a CONNECT packet of MQTT 3.1, 3.1.1 or 5";
}

}  // namespace

std::size_t ProxySession::packet_part_max() const { return options_.payload_bytes_max + publish_overhead_max; }

ProxySession::Fate ProxySession::fail(std::string why) {
  fault_ = std::move(why);
  phase_ = Phase::failed;
  return Fate::waits;
}

std::size_t ProxySession::from_device(Bytes data, ProxyOutput& out) {
  std::size_t used = 0;
  while (phase_ != Phase::failed && used < data.size()) {
    const Bytes rest = data.subspan(used);
    if (device_rest_ > 0) {
      const Bytes part = rest.first(std::min(device_rest_, rest.size()));
      if (device_rest_passes_) append(out.to_server, part);
      device_rest_ -= part.size();
      used += part.size();
      continue;
    }
    const Cut cut = mqtt::cut_packet(rest, packet_part_max());
    if (cut.result == Cut::Result::malformed ||
        (phase_ == Phase::opened && std::to_integer<unsigned>(rest[0]) != 0x10)) {
      fail(std::string(phase_ == Phase::opened ? other_protocol(rest) : "sent bytes that are no MQTT packet"));
      break;
    }
    if (cut.result == Cut::Result::incomplete) break;
    const bool whole = cut.result == Cut::Result::packet;
    if (!whole && rest.size() < packet_part_max()) break;
    const mqtt::Frame frame = whole ? cut.frame : mqtt::beginning(rest.first(packet_part_max()));
    const Fate fate = device_packet(frame, out);
    if (fate == Fate::waits) break;
    if (fate == Fate::passes) pass(frame, cut.bytes - frame.whole.size(), out);
    used += frame.whole.size();
    device_rest_ = cut.bytes - frame.whole.size();
    device_rest_passes_ = fate == Fate::passes;
  }
  return used;
}

ProxySession::Fate ProxySession::device_packet(const mqtt::Frame& frame, ProxyOutput& out) {
  if (phase_ == Phase::opened) return connect(frame);
  // Nothing is taken from a client that the server may refuse; AUTH is part of how it decides (MQTT 5, 4.12).
  if (phase_ == Phase::connecting)
    return frame.type == Type::auth || frame.type == Type::disconnect ? Fate::passes : Fate::waits;
  if (frame.type == Type::publish) return publish(frame, out);
  if (frame.type == Type::pubrel) {
    mqtt::Pubrel packet;
    if (decode(frame, version_, packet)) in_flight_->released(packet.id);
  }
  return Fate::passes;
}

ProxySession::Fate ProxySession::connect(const mqtt::Frame& frame) {
  mqtt::Connect packet;
  if (!decode(frame, version_, packet)) return fail(std::string(other_protocol(frame.whole)));
  version_ = packet.version();
  client_id_ = packet.client_id;
  phase_ = Phase::connecting;
  return Fate::passes;
}

// A topic alias stands for the topic that came with it first (MQTT 5, 3.3.2.3.4).
std::string_view ProxySession::topic_of(const mqtt::Publish& packet) {
  const auto alias = packet.properties.topic_alias;
  if (!alias) return packet.topic;
  if (packet.topic.empty()) {
    const auto known = aliases_.find(*alias);
    return known == aliases_.end() ? std::string_view{} : std::string_view(known->second);
  }
  if (*alias <= alias_max_) aliases_.insert_or_assign(*alias, std::string(packet.topic));
  return packet.topic;
}

// The server has to hear the topic once: what stayed here may have been the first publish with its alias.
void ProxySession::learn_alias(const mqtt::Publish& packet, Fate fate) {
  const auto alias = packet.properties.topic_alias;
  if (!alias) return;
  if (fate == Fate::stays && !packet.topic.empty() && aliases_.contains(*alias)) untold_.insert(*alias);
  if (fate != Fate::passes || untold_.erase(*alias) == 0 || !packet.topic.empty()) return;
  missing_topic_ = aliases_.at(*alias);
}

// `more` bytes of the packet follow later.
void ProxySession::pass(const mqtt::Frame& frame, std::size_t more, ProxyOutput& out) {
  const std::string_view topic = std::exchange(missing_topic_, {});
  if (topic.empty()) return append(out.to_server, frame.whole);
  const std::size_t start = out.to_server.size();
  mqtt::Writer(out.to_server, version_).text(topic);
  append(out.to_server, frame.body.subspan(sizeof(std::uint16_t)));  // behind the length of the empty one
  mqtt::finish_packet(out.to_server, start, frame.type, frame.flags, more);
}

ProxySession::Fate ProxySession::publish(const mqtt::Frame& frame, ProxyOutput& out) {
  mqtt::Publish packet;
  if (!decode(frame, version_, packet)) return fail("sent a malformed PUBLISH");
  packet.payload = packet.payload.first(std::min(packet.payload.size(), options_.payload_bytes_max + 1));
  const std::string_view topic = topic_of(packet);
  const bool event = !topic.empty() && options_.is_event(topic);  // without any topic the server refuses it
  if (!event && packet.qos != mqtt::Qos::at_most_once) in_flight_->forget(packet.id);
  const bool stays = event && !in_flight_->publish(packet, topic, acknowledgements(out));
  const Fate fate = stays ? Fate::stays : Fate::passes;
  learn_alias(packet, fate);
  return fate;
}

void ProxySession::server_unavailable(ProxyOutput& out) const {
  if (phase_ != Phase::connecting || answered_) return;
  mqtt::Connack refusal;
  refusal.reason = version_ == mqtt::Version::v5 ? 0x88 : 0x03;
  encode(refusal, version_, out.to_device);
}

// What comes from the server is looked at only as far as it answers the device's publishes; the rest passes in whatever
// parts it comes.
std::size_t ProxySession::from_server(Bytes data, ProxyOutput& out) {
  std::size_t used = 0;
  while (phase_ != Phase::failed && used < data.size()) {
    const Bytes rest = data.subspan(used);
    if (server_rest_ > 0) {
      const Bytes part = rest.first(std::min(server_rest_, rest.size()));
      append(out.to_device, part);
      server_rest_ -= part.size();
      if (server_rest_ == 0) append(out.to_device, std::exchange(late_, {}));
      used += part.size();
      continue;
    }
    const Cut cut = mqtt::cut_packet(rest, mqtt::packet_bytes_limit);
    if (cut.result == Cut::Result::malformed) {
      fail("got bytes from the server that are no MQTT packet");
      break;
    }
    if (cut.result == Cut::Result::incomplete) {
      const auto type = static_cast<Type>(std::to_integer<unsigned>(rest[0]) >> 4);
      const bool answer = type == Type::connack || type == Type::puback || type == Type::pubrec;
      if (rest.size() < header_bytes_max || (answer && cut.bytes <= answer_bytes_max)) break;
      server_rest_ = cut.bytes;
      continue;
    }
    if (!server_packet(cut.frame, out)) append(out.to_device, cut.frame.whole);
    used += cut.bytes;
  }
  return used;
}

// True: it does not pass, or has passed.
bool ProxySession::server_packet(const mqtt::Frame& frame, ProxyOutput& out) {
  if (frame.type == Type::connack && phase_ == Phase::connecting) {
    answered_ = true;
    mqtt::Connack packet;
    if (!decode(frame, version_, packet) || packet.reason != 0) return false;  // the server closes the connection
    alias_max_ = packet.properties.topic_alias_maximum.value_or(0);
    if (const auto given = packet.properties.assigned_client_id) client_id_ = *given;
    in_flight_ = options_.admit(client_id_);
    in_flight_->connected(packet.session_present);
    phase_ = Phase::connected;
    return false;
  }
  if (phase_ != Phase::connected) return false;
  if (frame.type == Type::puback) return acknowledgement<mqtt::Puback>(frame, out);
  if (frame.type == Type::pubrec) return acknowledgement<mqtt::Pubrec>(frame, out);
  return false;
}

template <class Ack>
bool ProxySession::acknowledgement(const mqtt::Frame& frame, ProxyOutput& out) {
  Ack packet;
  if (!decode(frame, version_, packet)) return false;
  in_flight_->answered(packet.id, packet.reason, frame.whole, out.to_device);
  return true;
}

}  // namespace edgelog::agent
