#include "edge-agent/mapping/protobuf.h"

namespace edgelog::agent {

bool ProtobufReader::varint(std::uint64_t& out) {
  out = 0;
  for (unsigned shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
    const auto byte = std::to_integer<std::uint64_t>(rest_.front());
    rest_ = rest_.subspan(1);
    out |= (byte & 0x7f) << shift;
    if (byte < 0x80) return true;
  }
  return false;
}

bool ProtobufReader::fixed(std::size_t size) {
  if (rest_.size() < size) return false;
  for (std::size_t i = 0; i < size; ++i) number_ |= std::to_integer<std::uint64_t>(rest_[i]) << (8 * i);
  rest_ = rest_.subspan(size);
  return true;
}

bool ProtobufReader::next() {
  if (rest_.empty() || malformed_) return false;
  std::uint64_t tag = 0, length = 0;
  number_ = 0;
  bytes_ = {};
  malformed_ = true;
  if (!varint(tag) || tag >> 3 == 0 || tag >> 3 > 0x1fffffff) return false;
  field_ = static_cast<std::uint32_t>(tag >> 3);
  switch (tag & 7) {
    case 0: malformed_ = !varint(number_); break;
    case 1: malformed_ = !fixed(8); break;
    case 2:
      if (!varint(length) || length > rest_.size()) return false;
      bytes_ = rest_.first(static_cast<std::size_t>(length));
      rest_ = rest_.subspan(static_cast<std::size_t>(length));
      malformed_ = false;
      break;
    case 5: malformed_ = !fixed(4); break;
    default: break;
  }
  return !malformed_;
}

}  // namespace edgelog::agent
