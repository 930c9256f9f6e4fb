#pragma once
// Reads one protobuf message field by field (protobuf.dev, "Encoding"), without a schema and without a copy. Groups
// are refused: proto2 dropped them long ago. Pure.
#include <bit>
#include <cstdint>
#include <string_view>

#include "common/base/bytes.h"

namespace edgelog::agent {

class ProtobufReader {
 public:
  explicit ProtobufReader(Bytes message) : rest_(message) {}

  // The next field; false at the end, or where the message is malformed.
  bool next();
  bool malformed() const { return malformed_; }

  std::uint32_t field() const { return field_; }
  // Of a varint or a fixed number, its bits; of everything else 0.
  std::uint64_t number() const { return number_; }
  float as_float() const { return std::bit_cast<float>(static_cast<std::uint32_t>(number_)); }
  double as_double() const { return std::bit_cast<double>(number_); }
  // Of a string, bytes or a message within; else empty.
  Bytes bytes() const { return bytes_; }
  std::string_view text() const { return as_text(bytes_); }

 private:
  bool varint(std::uint64_t& out);
  bool fixed(std::size_t size);

  Bytes rest_, bytes_;
  std::uint64_t number_ = 0;
  std::uint32_t field_ = 0;
  bool malformed_ = false;
};

}  // namespace edgelog::agent
