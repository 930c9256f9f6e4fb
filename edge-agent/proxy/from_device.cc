// What a session does with the device's packets.
#include <algorithm>
#include <utility>

#include "edge-agent/proxy/proxy_session.h"
#include "edge-agent/proxy/translate.h"

namespace edgelog::agent {
using mqtt::Cut;
using mqtt::Qos;
using mqtt::Type;

namespace {

constexpr std::size_t publish_overhead_max = 160 << 10;  // header, topic, packet id and properties of a PUBLISH
constexpr Duration bridge_replay = seconds(10);          // a bridge repeats its retained messages when it connects

// What else may come in on an MQTT port.
std::string other_protocol(Bytes data) {
  const auto first = std::to_integer<unsigned>(data[0]);
  if (first == 0x16) return "speaks TLS, and this port takes MQTT without encryption";
  if (first >= 'A' && first <= 'Z') return "speaks HTTP or a websocket, and this port takes MQTT over TCP";
  return "does not begin with a CONNECT packet of MQTT 3.1, 3.1.1 or 5";
}

// find_first_of() would make a call for each character.
bool has_wildcard(std::string_view topic) { return topic.find('+') != topic.npos || topic.find('#') != topic.npos; }

}  // namespace

void ProxySession::from_device(Instant now, Bytes data) {
  now_ = heard_at_ = now;
  append(input_, input_.empty() ? data.subspan(device_packets(data)) : data);
}

void ProxySession::read_input() {
  const std::size_t used = device_packets(input_);
  if (used == 0) return;
  heard_at_ = now_;
  input_ = Buffer(input_.begin() + static_cast<std::ptrdiff_t>(used), input_.end());  // frees a large buffer
}

std::size_t ProxySession::device_packets(Bytes data) {
  const std::size_t part_max = options_.payload_bytes_max + publish_overhead_max;
  std::size_t used = 0;
  for (stalled_ = false; !stalled_ && phase_ < Phase::leaving && used < data.size();) {
    const Bytes rest = data.subspan(used);
    if (skip_ > 0 || to_server_.in_packet()) {
      const std::size_t skipped = std::min(skip_, rest.size());
      skip_ -= skipped;
      used += skipped + to_server_.pass_rest(rest);
      continue;
    }
    const Cut cut = mqtt::cut_packet(rest, part_max);
    if (cut.result == Cut::Result::malformed || (phase_ == Phase::opened && rest[0] != std::byte{0x10})) {
      fail(phase_ == Phase::opened ? other_protocol(rest) : "sent bytes that are no MQTT packet");
      break;
    }
    if (rest.size() < std::min(cut.bytes, part_max)) break;
    const mqtt::Frame frame = mqtt::beginning(rest.first(std::min(cut.bytes, part_max)));
    stalled_ = !device_packet(frame, cut.bytes - frame.whole.size());
    if (!stalled_) used += frame.whole.size();
  }
  return phase_ < Phase::leaving ? used : data.size();
}

bool ProxySession::device_packet(const mqtt::Frame& frame, std::size_t missing) {
  if (missing > 0 && frame.type != Type::publish) return fail("sent a packet that is too large"), true;
  if (phase_ == Phase::opened) return introduce(frame), true;
  // Nothing is taken from a client that the server may refuse; AUTH is part of how it decides (MQTT 5, 4.12).
  if (phase_ == Phase::introduced || (phase_ == Phase::connecting && frame.type != Type::auth)) return false;
  if (subscribing_.busy()) return false;
  if (frame.type == Type::publish) return device_publishes(frame, missing);
  if (frame.type == Type::disconnect) return device_disconnects(frame), true;
  if (frame.type == Type::pingreq) ++device_pings_;
  if (frame.type == Type::pubrel) in_flight_->released(mqtt::packet_id(frame));
  if (!translates()) return to_server_.add(frame.whole), true;
  const bool valid = frame.type == Type::subscribe
                         ? subscribing_.begin(frame, hello_, server_takes_identifiers_, to_server_)
                         : to_version_5(frame, hello_, to_server_);
  if (!valid) fail(std::string("sent a malformed ") + name(frame.type));
  return true;
}

void ProxySession::introduce(const mqtt::Frame& frame) {
  append(hello_bytes_, frame.whole);
  if (decode(mqtt::beginning(hello_bytes_), mqtt::Version::v311, hello_)) return enter(Phase::introduced);
  if (!hello_.known_protocol() && (hello_.protocol == "MQTT" || hello_.protocol == "MQIsdp")) {
    hello_.level = 4;  // the version in which servers refuse others
    refuse(mqtt::reason::unsupported_version);
  }
  fail(other_protocol(frame.whole));
}

void ProxySession::device_disconnects(const mqtt::Frame& frame) {
  mqtt::Disconnect packet;
  if (!decode(frame, hello_.version(), packet)) return fail("sent a malformed DISCONNECT");
  if (packet.reason != mqtt::reason::disconnect_with_will) will_is_event_ = false;
  if (session_expiry_s_ > 0) session_expiry_s_ = packet.properties.session_expiry_s.value_or(session_expiry_s_);
  append(last_to_server_, frame.whole);
  enter(Phase::leaving);
}

// A topic alias stands for the topic that last came with it (MQTT 5, 3.3.2.3.4).
ProxySession::Alias* ProxySession::alias_of(const mqtt::Publish& packet) {
  const auto number = packet.properties.topic_alias;
  if (!number || *number > alias_max_) return nullptr;
  Alias& alias = aliases_[*number];
  if (!packet.topic.empty()) alias = {std::string(packet.topic)};
  return &alias;
}

bool ProxySession::device_publishes(const mqtt::Frame& frame, std::size_t missing) {
  mqtt::Publish packet;
  if (!decode(frame, hello_.version(), packet)) return fail("sent a malformed PUBLISH"), true;
  if (has_wildcard(packet.topic)) return fail("published to a wildcard"), true;
  if (packet.topic.find('\0') != packet.topic.npos) return fail("published to a topic with a NUL"), true;
  if (frame.whole.size() + missing + 3 > mqtt::packet_bytes_limit) return fail("sent a packet that is too large"), true;
  if (window_.blocks(packet.id)) return false;
  Alias* const alias = alias_of(packet);
  const std::string_view topic = alias != nullptr ? alias->topic : packet.topic;
  bool event = !topic.empty() && options_.is_event(topic);                // without any topic the server refuses it
  const bool raised = event && asks_ && packet.qos == Qos::at_most_once;  // P1
  if (raised) packet.id = window_.free_id();
  if (raised && packet.id == 0) return fail("left all packet ids unreleased"), true;
  if (event && packet.qos == Qos::exactly_once && in_flight_->holds(packet.id, topic, kept_of(packet)))
    packet.duplicate = true;
  if (packet.qos != Qos::at_most_once) {
    deferred_ = deferred_ || (event && deferring_) || acks_.full();  // P6
    if (deferred_)
      event = false;
    else
      acks_.expect({packet.id, event}, packet.duplicate);
    if (!event && !packet.duplicate) in_flight_->forget(packet.id);
  }
  if (event && !keep_event(packet, topic, missing)) {
    skip_ = missing;
    return true;
  }
  if (raised) {
    packet.qos = Qos::at_least_once;
    packet.duplicate = false;
  }
  if (packet.id != 0)
    window_.add(packet.id, {packet.qos, raised, event, will_is_event_ && topic == hello_.will->topic});
  unconfirmed_ = packet.id == 0;
  if (!translates() && !raised && alias == nullptr) return to_server_.add(frame.whole, missing), true;
  // The publish that defined the alias may have been a resend that stayed here.
  if (alias != nullptr && !std::exchange(alias->told, true)) packet.topic = topic;
  to_server_.encode(packet, server_version_, missing);
  return true;
}

Bytes ProxySession::kept_of(const mqtt::Publish& packet) const {
  return packet.payload.first(std::min(packet.payload.size(), options_.payload_bytes_max + 1));
}

// False: it is a resend, and the server has it already.
bool ProxySession::keep_event(const mqtt::Publish& packet, std::string_view topic, std::size_t missing) {
  const Bytes kept = kept_of(packet);
  InFlight::Event event{std::string(topic), Buffer(kept.begin(), kept.end()), packet.payload.size() + missing};
  event.unacknowledged = packet.qos == Qos::at_most_once;
  event.bridged = packet.retain && hello_.is_bridge();
  event.maybe_replayed = event.bridged && phase_ == Phase::connected && now_ - since_ < bridge_replay;
  Buffer due;
  const bool fresh = in_flight_->publish(packet, std::move(event), due);
  acknowledge(due);
  return fresh;
}

}  // namespace edgelog::agent
