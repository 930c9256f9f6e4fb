#include "common/mqtt/codec.h"

#include "common/mqtt/packets.h"

#include <array>
#include <optional>

#include "common/base/hash.h"

namespace edgelog::mqtt {

namespace {

constexpr std::uint8_t user_property = 0x26, subscription_id = 0x0b;

std::size_t encode_varint(std::size_t value, std::array<std::byte, 4>& out) {
  ASSERT(value <= 268'435'455);
  std::size_t size = 0;
  do {
    out[size] = static_cast<std::byte>((value & 0x7f) | (value > 0x7f ? 0x80 : 0));
    value >>= 7;
    ++size;
  } while (value > 0);
  return size;
}

void insert_varint(Buffer& out, std::size_t at, std::size_t value) {
  std::array<std::byte, 4> bytes{};
  const std::size_t size = encode_varint(value, bytes);
  out.insert(out.begin() + static_cast<std::ptrdiff_t>(at), bytes.begin(),
             bytes.begin() + static_cast<std::ptrdiff_t>(size));
}

}  // namespace

std::uint64_t digest_of(std::string_view topic, Bytes payload) {
  return fnv1a(as_text(payload), fnv1a({"\0", 1}, fnv1a(topic)));
}

void add_user_property(Properties& properties, std::string_view name, std::string_view value) {
  properties.others.push_back(std::byte{user_property});
  Writer writer(properties.others, Version::v5);
  writer.text(name);
  writer.text(value);
}

void add_subscription_id(Properties& properties, std::uint32_t id) {
  properties.others.push_back(std::byte{subscription_id});
  insert_varint(properties.others, properties.others.size(), id);
}

SubscriptionIds subscription_ids(const Properties& properties) {
  SubscriptionIds ids;
  for (Reader reader(properties.others, Version::v5); !reader.rest_.empty();) {
    const std::uint32_t property = reader.varint();
    if (property == subscription_id)
      ids = {ids.count + 1, reader.varint()};
    else if (!reader.skip_value(property))
      break;
  }
  return ids;
}

std::uint32_t only_subscription_id(const Properties& properties) {
  const SubscriptionIds ids = subscription_ids(properties);
  return ids.count == 1 ? ids.last : 0;
}

bool has_authentication_method(const Properties& properties) {
  constexpr std::uint32_t authentication_method = 0x15;
  for (Reader reader(properties.others, Version::v5); !reader.rest_.empty();) {
    const std::uint32_t property = reader.varint();
    if (property == authentication_method) return true;
    if (!reader.skip_value(property)) break;
  }
  return false;
}

void finish_packet(Buffer& packet, std::size_t start, Type type, std::uint8_t flags, std::size_t more) {
  insert_varint(packet, start, packet.size() - start + more);
  packet.insert(packet.begin() + static_cast<std::ptrdiff_t>(start),
                static_cast<std::byte>(static_cast<unsigned>(type) << 4 | flags));
}

void Reader::fail() {
  ok_ = false;
  rest_ = {};
}

Bytes Reader::take(std::size_t bytes) {
  if (bytes > rest_.size()) {
    fail();
    return {};
  }
  const Bytes taken = rest_.first(bytes);
  rest_ = rest_.subspan(bytes);
  return taken;
}

Bytes Reader::blob() {
  std::uint16_t size = 0;
  number(size);
  return take(size);
}

std::uint32_t Reader::varint() {
  std::uint32_t value = 0;
  for (unsigned shift = 0; shift < 28; shift += 7) {
    std::uint8_t byte = 0;
    number(byte);
    value |= static_cast<std::uint32_t>(byte & 0x7f) << shift;
    if (byte < 0x80) return value;
  }
  fail();
  return 0;
}

// The value types of the properties without a field: MQTT 5.0, table 2-4. False: no such property.
bool Reader::skip_value(std::uint32_t property) {
  switch (property) {
    case 0x01:  // payload format
    case 0x19:  // request response information
      take(1);
      return true;
    case 0x02:  // message expiry
      take(4);
      return true;
    case subscription_id: varint(); return true;
    case user_property: blob(); [[fallthrough]];
    case 0x03:  // content type
    case 0x08:  // response topic
    case 0x09:  // correlation data
    case 0x15:  // authentication method
    case 0x16:  // authentication data
    case 0x1a:  // response information
    case 0x1c:  // server reference
      blob();
      return true;
    default: return false;
  }
}

void Reader::properties(Properties& value) {
  value = {};
  if (version_ != Version::v5) return;
  const std::uint32_t size = varint();
  Reader inner(take(size), version_);
  while (!inner.rest_.empty()) {
    const Bytes before = inner.rest_;
    const std::uint32_t property = inner.varint();
    bool known = false;
    Properties::each(value, [&](std::uint32_t id, auto& field) {
      if (id != property) return;
      known = true;
      if (field) return inner.fail();  // twice is a protocol error
      if constexpr (requires { field->data(); })
        inner.text(field.emplace());
      else
        inner.number(field.emplace());
    });
    if (!known && !inner.skip_value(property)) inner.fail();
    if (!inner.ok_) return fail();
    if (!known) append(value.others, before.first(before.size() - inner.rest_.size()));
  }
}

std::vector<std::pair<std::string_view, std::string_view>> user_properties(const Properties& properties,
                                                                           std::size_t max) {
  std::vector<std::pair<std::string_view, std::string_view>> out;
  Reader reader(properties.others, Version::v5);
  while (!reader.rest_.empty() && out.size() < max) {
    const std::uint32_t property = reader.varint();
    if (property != user_property) {
      if (!reader.skip_value(property)) break;
      continue;
    }
    auto& [name, value] = out.emplace_back();
    reader.text(name);
    reader.text(value);
  }
  return out;
}

void Writer::properties(const Properties& value) {
  if (version_ != Version::v5) return;
  const std::size_t start = out_.size();
  Properties::each(value, [&](std::uint8_t id, const auto& field) {
    if (!field) return;
    number(id);
    if constexpr (requires { field->data(); })
      text(*field);
    else
      number(*field);
  });
  append(out_, value.others);
  insert_varint(out_, start, out_.size() - start);
}

}  // namespace edgelog::mqtt
