#pragma once
// The integers that Parquet, Thrift and Avro share: little-endian, base-128 and zigzag.
#include <bit>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "common/record/varint.h"

namespace edgelog::lake {

static_assert(std::endian::native == std::endian::little);

template <class T>
void put_little(std::string& out, T value) {
  out.append(reinterpret_cast<const char*>(&value), sizeof value);
}

inline void put_unsigned(std::string& out, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) out += static_cast<char>(value | 0x80);
  out += static_cast<char>(value);
}

inline void put_signed(std::string& out, std::int64_t value) { put_unsigned(out, record::zigzag(value)); }

// Reads bytes that may be damaged. After the first fault it is empty and gives zeros, so callers ask sound() once.
class Cursor {
 public:
  explicit Cursor(std::string_view bytes) : rest_(bytes) {}

  bool sound() const { return sound_; }
  std::string_view rest() const { return rest_; }
  bool expect(bool condition) {
    if (!condition) *this = Cursor({}, false);
    return sound_;
  }

  std::string_view take(std::uint64_t count) {
    if (!expect(count <= rest_.size())) return "";
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }
  template <class T>
  T little() {
    T value{};
    if (const std::string_view bytes = take(sizeof value); sound_) std::memcpy(&value, bytes.data(), sizeof value);
    return value;
  }
  std::uint64_t take_unsigned() {
    std::uint64_t value = 0;
    for (unsigned shift = 0; expect(shift < 64); shift += 7) {
      const auto byte = little<std::uint8_t>();
      value |= std::uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return value;
    }
    return 0;
  }
  std::int64_t take_signed() { return record::unzigzag(take_unsigned()); }

 private:
  Cursor(std::string_view bytes, bool sound) : rest_(bytes), sound_(sound) {}

  std::string_view rest_;
  bool sound_ = true;
};

}  // namespace edgelog::lake
