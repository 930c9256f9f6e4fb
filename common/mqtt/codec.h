#pragma once
// Decoding and encoding of MQTT packets. A packet is a struct with one static describe(visitor, packet) in packets.h;
// Reader and Writer are the visitors. Decoded packets hold views into the frame.
#include <algorithm>
#include <cstdint>
#include <string_view>
#include <type_traits>

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/mqtt/frame.h"
#include "common/mqtt/properties.h"

namespace edgelog::mqtt {

enum class Version : std::uint8_t { v311 = 4, v5 = 5 };

inline constexpr std::size_t text_bytes_max = 65535;

// Reads untrusted bytes. Errors are sticky: after the first bad byte everything reads as zero or empty.
class Reader {
 public:
  static constexpr bool reads = true;
  Reader(Bytes body, Version version) : rest_(body), version_(version) {}
  bool complete() const { return ok_ && rest_.empty(); }
  void fail();

  Version version() const { return version_; }
  void set_version(Version version) { version_ = version; }  // CONNECT names its own
  // Whether an optional end of a packet is there.
  bool has_tail(bool /*wanted*/) const { return !rest_.empty(); }
  template <class T>
  void number(T& value) {
    static_assert(std::is_unsigned_v<T>);
    const Bytes from = take(sizeof value);
    value = from.empty() ? T{0} : load_big<T>(from.data());
  }
  void text(std::string_view& value) { value = as_text(blob()); }
  void blob(Bytes& value) { value = blob(); }
  void rest(Bytes& value) { value = take(rest_.size()); }
  void properties(Properties& value);  // none before MQTT 5
  friend bool has_authentication_method(const Properties&);
  friend SubscriptionIds subscription_ids(const Properties&);
  friend std::vector<std::pair<std::string_view, std::string_view>> user_properties(const Properties&, std::size_t);

 private:
  Bytes take(std::size_t bytes);
  Bytes blob();
  std::uint32_t varint();
  bool skip_value(std::uint32_t property);

  Bytes rest_;
  Version version_;
  bool ok_ = true;
};

class Writer {
 public:
  static constexpr bool reads = false;
  Writer(Buffer& out, Version version) : out_(out), version_(version) {}

  Version version() const { return version_; }
  bool has_tail(bool wanted) const { return wanted; }
  template <class T>
  void number(T value) {
    static_assert(std::is_unsigned_v<T>);
    out_.resize(out_.size() + sizeof value);
    store_big(out_.data() + out_.size() - sizeof value, value);
  }
  void text(std::string_view value) { blob(as_bytes(value)); }
  void blob(Bytes value) {
    ASSERT(value.size() <= text_bytes_max);
    number(static_cast<std::uint16_t>(value.size()));
    append(out_, value);
  }
  void rest(Bytes value) { append(out_, value); }
  void properties(const Properties& value);

 private:
  Buffer& out_;
  Version version_;
};

// Puts the fixed header before the body that `packet` holds from `start` on, and of which `more` bytes follow later.
void finish_packet(Buffer& packet, std::size_t start, Type type, std::uint8_t flags, std::size_t more = 0);

// False: the frame is not a well-formed packet of that type; `packet` is then in no particular state.
template <class P>
bool decode(const Frame& frame, Version version, P& packet) {
  if (frame.type != P::type || !packet.set_flags(frame.flags)) return false;
  Reader reader(frame.body, version);
  P::describe(reader, packet);
  return reader.complete();
}

// Appends the packet. `more` bytes of its payload follow later.
template <class P>
void encode(const P& packet, Version version, Buffer& out, std::size_t more = 0) {
  const std::size_t start = out.size();
  Writer writer(out, version);
  P::describe(writer, packet);
  finish_packet(out, start, P::type, packet.flags(), more);
}

}  // namespace edgelog::mqtt
