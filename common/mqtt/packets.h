#pragma once
// The MQTT packets that the agent reads and writes, of 3.1.1 and 5.0; codec.h encodes and decodes them. Texts and
// payloads are views: of a decoded packet into its frame, of an encoded one into the caller's memory.
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/mqtt/codec.h"
#include "common/mqtt/frame.h"
#include "common/mqtt/properties.h"

namespace edgelog::mqtt {

enum class Qos : std::uint8_t { at_most_once, at_least_once, exactly_once };

// From here on a reason code of MQTT 5, or a return code in a SUBACK, means that the request failed.
inline constexpr std::uint8_t reason_failed = 0x80;

namespace reason {  // MQTT 5, 2.4
inline constexpr std::uint8_t disconnect_with_will = 0x04, protocol_error = 0x82, implementation_specific = 0x83,
                              unsupported_version = 0x84, bad_client_id = 0x85, server_unavailable = 0x88,
                              server_busy = 0x89, server_shutting_down = 0x8b, session_taken_over = 0x8e,
                              packet_too_large = 0x95, quota_exceeded = 0x97;
inline constexpr std::uint8_t not_authorised = 0x87, bad_filter = 0x8f, bad_topic = 0x90, no_retain = 0x9a,
                              qos_not_supported = 0x9b, no_shared_subscriptions = 0x9e, no_wildcards = 0xa2;
}  // namespace reason

inline constexpr std::uint32_t never_expires = 0xffff'ffff;  // as a session's expiry

// Of a packet that begins with one; 0 if it is too short.
inline std::uint16_t packet_id(const Frame& frame) {
  return frame.body.size() < 2 ? std::uint16_t{0} : load_big<std::uint16_t>(frame.body.data());
}

// For packets whose flags are always the same.
template <Type packet_type, std::uint8_t fixed_flags = 0>
struct Fixed {
  static constexpr Type type = packet_type;
  bool set_flags(std::uint8_t flags) { return flags == fixed_flags; }
  std::uint8_t flags() const { return fixed_flags; }
};

struct Will {
  std::string_view topic;
  Bytes payload;
  Qos qos = Qos::at_most_once;
  bool retain = false;
  Properties properties;
};

struct Connect : Fixed<Type::connect> {
  std::string_view protocol = "MQTT";  // "MQIsdp" in MQTT 3.1
  std::uint8_t level = 5;              // 3, 4 or 5; a bridge of Mosquitto sets the highest bit as well
  bool clean_start = true;
  std::uint16_t keep_alive_s = 60;
  Properties properties;
  std::string_view client_id;
  std::optional<Will> will;
  std::optional<std::string_view> user;
  std::optional<Bytes> password;

  Version version() const { return (level & 0x7f) >= 5 ? Version::v5 : Version::v311; }
  bool is_version_31() const { return (level & 0x7f) == 3; }
  bool is_bridge() const { return level > 0x7f; }

  template <class V, class P>
  static void describe(V& v, P& p) {
    v.text(p.protocol);
    v.number(p.level);
    std::uint8_t flags = p.connect_flags();
    v.number(flags);
    if constexpr (V::reads) {
      v.set_version(p.version());
      if (!p.known_protocol() || !p.set_connect_flags(flags)) v.fail();
    } else {
      ASSERT(v.version() == p.version());
    }
    v.number(p.keep_alive_s);
    v.properties(p.properties);
    v.text(p.client_id);
    if (p.will) {
      v.properties(p.will->properties);
      v.text(p.will->topic);
      v.blob(p.will->payload);
    }
    if (p.user) v.text(*p.user);
    if (p.password) v.blob(*p.password);
  }

  bool known_protocol() const {
    const unsigned number = level & 0x7f;
    return protocol == "MQTT" ? number == 4 || number == 5 : protocol == "MQIsdp" && number == 3;
  }

 private:
  std::uint8_t connect_flags() const {
    unsigned flags = (clean_start ? 0x02 : 0) | (user ? 0x80 : 0) | (password ? 0x40 : 0);
    if (will) flags |= 0x04 | static_cast<unsigned>(will->qos) << 3 | (will->retain ? 0x20 : 0);
    return static_cast<std::uint8_t>(flags);
  }
  bool set_connect_flags(std::uint8_t flags) {
    const unsigned will_qos = flags >> 3 & 3;
    const bool has_will = (flags & 0x04) != 0;
    clean_start = (flags & 0x02) != 0;
    will.reset();
    user.reset();
    password.reset();
    if (has_will) will.emplace(Will{{}, {}, static_cast<Qos>(will_qos), (flags & 0x20) != 0, {}});
    if ((flags & 0x80) != 0) user.emplace();
    if ((flags & 0x40) != 0) password.emplace();
    const unsigned unused = has_will ? 0x01 : 0x39;  // MQTT 3.1 does not require them to be 0
    return will_qos < 3 && (is_version_31() || (flags & unused) == 0);
  }
};

struct Connack : Fixed<Type::connack> {
  bool session_present = false;
  std::uint8_t reason = 0;  // 0: accepted; a return code of 3.1.1 (1 to 5) or a reason code of 5
  Properties properties;

  template <class V, class P>
  static void describe(V& v, P& p) {
    std::uint8_t flags = p.session_present ? 1 : 0;
    v.number(flags);
    if constexpr (V::reads) {
      p.session_present = flags == 1;
      if (flags > 1) v.fail();
    }
    v.number(p.reason);
    // Who refuses a protocol version may answer in that of MQTT 3.1.1, without properties.
    if (v.has_tail(v.version() == Version::v5)) v.properties(p.properties);
  }
};

struct Publish {
  static constexpr Type type = Type::publish;
  bool duplicate = false, retain = false;
  Qos qos = Qos::at_most_once;
  std::string_view topic;  // may be empty where a topic alias stands for it
  std::uint16_t id = 0;    // not with QoS 0
  Properties properties;
  Bytes payload;

  bool set_flags(std::uint8_t flags) {
    duplicate = (flags & 8) != 0;
    retain = (flags & 1) != 0;
    qos = static_cast<Qos>(flags >> 1 & 3);
    return (flags >> 1 & 3) < 3;  // DUP with QoS 0 is forbidden, but some servers accept it
  }
  std::uint8_t flags() const {
    return static_cast<std::uint8_t>((duplicate ? 8 : 0) | static_cast<unsigned>(qos) << 1 | (retain ? 1 : 0));
  }
  template <class V, class P>
  static void describe(V& v, P& p) {
    v.text(p.topic);
    if (p.qos != Qos::at_most_once) {
      v.number(p.id);
      if constexpr (V::reads) {
        if (p.id == 0) v.fail();
      }
    }
    v.properties(p.properties);
    v.rest(p.payload);
  }
};

// FNV-1a of what a message says: tells one that comes again from another one with the same packet id.
std::uint64_t digest_of(std::string_view topic, Bytes payload);

// PUBACK, PUBREC, PUBREL and PUBCOMP. MQTT 5 leaves out a reason of 0 and empty properties.
template <Type packet_type, std::uint8_t fixed_flags = 0>
struct Ack : Fixed<packet_type, fixed_flags> {
  std::uint16_t id = 0;
  std::uint8_t reason = 0;
  Properties properties;

  template <class V, class P>
  static void describe(V& v, P& p) {
    v.number(p.id);
    if (v.version() != Version::v5 || !v.has_tail(p.reason != 0 || !p.properties.empty())) return;
    v.number(p.reason);
    if (v.has_tail(!p.properties.empty())) v.properties(p.properties);
  }
};
using Puback = Ack<Type::puback>;
using Pubrec = Ack<Type::pubrec>;
using Pubrel = Ack<Type::pubrel, 2>;
using Pubcomp = Ack<Type::pubcomp>;

struct Subscription {
  std::string_view filter;
  // Bits 0 and 1: QoS. MQTT 5 only: 2: not what this client published; 3: keep the retain flag; 4 and 5: 0 to send
  // retained messages, 1 only for a new subscription, 2 never.
  std::uint8_t options = 0;
};

struct Subscribe : Fixed<Type::subscribe, 2> {
  std::uint16_t id = 0;
  Properties properties;
  std::vector<Subscription> subscriptions;  // one at least

  template <class V, class P>
  static void describe(V& v, P& p) {
    v.number(p.id);
    v.properties(p.properties);
    if constexpr (V::reads) {
      p.subscriptions.clear();
      do {  // each takes three bytes or more of the frame, which bounds the list
        Subscription& one = p.subscriptions.emplace_back();
        v.text(one.filter);
        v.number(one.options);
      } while (v.has_tail(true));
    } else {
      ASSERT(!p.subscriptions.empty());
      for (const Subscription& one : p.subscriptions) {
        v.text(one.filter);
        v.number(one.options);
      }
    }
  }
};

struct Suback : Fixed<Type::suback> {
  std::uint16_t id = 0;
  Properties properties;
  Bytes reasons;  // one a subscription: the granted QoS, or reason_failed and above

  template <class V, class P>
  static void describe(V& v, P& p) {
    v.number(p.id);
    v.properties(p.properties);
    v.rest(p.reasons);
  }
};

struct Unsubscribe : Fixed<Type::unsubscribe, 2> {
  std::uint16_t id = 0;
  Properties properties;
  std::vector<std::string_view> filters;  // one at least

  template <class V, class P>
  static void describe(V& v, P& p) {
    v.number(p.id);
    v.properties(p.properties);
    if constexpr (V::reads) {
      p.filters.clear();
      do v.text(p.filters.emplace_back());
      while (v.has_tail(true));
    } else {
      ASSERT(!p.filters.empty());
      for (std::string_view filter : p.filters) v.text(filter);
    }
  }
};

struct Unsuback : Fixed<Type::unsuback> {
  std::uint16_t id = 0;
  Properties properties;
  Bytes reasons;  // MQTT 5 only

  template <class V, class P>
  static void describe(V& v, P& p) {
    v.number(p.id);
    v.properties(p.properties);
    if (v.version() == Version::v5) v.rest(p.reasons);
  }
};

struct Pingreq : Fixed<Type::pingreq> {
  template <class V, class P>
  static void describe(V&, P&) {}
};
struct Pingresp : Fixed<Type::pingresp> {
  template <class V, class P>
  static void describe(V&, P&) {}
};

struct Disconnect : Fixed<Type::disconnect> {
  std::uint8_t reason = 0;
  Properties properties;

  template <class V, class P>
  static void describe(V& v, P& p) {
    if (v.version() != Version::v5 || !v.has_tail(p.reason != 0 || !p.properties.empty())) return;
    v.number(p.reason);
    if (v.has_tail(!p.properties.empty())) v.properties(p.properties);
  }
};

}  // namespace edgelog::mqtt
