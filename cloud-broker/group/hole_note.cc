#include "cloud-broker/group/hole_note.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/wire/codec.h"

namespace edgelog::broker::group {
namespace {

// In place of a key's version, and far above Kafka's. It spells "EH".
constexpr std::array hole_key_prefix{std::byte{0x45}, std::byte{0x48}};
constexpr std::byte hole_format{1};

}  // namespace

bool is_hole_key(Bytes key) {
  return key.size() >= hole_key_prefix.size() && std::ranges::equal(key.first(hole_key_prefix.size()), hole_key_prefix);
}

EncodedRecord encode_hole(const HoleNote& note) {
  EncodedRecord out{Buffer(hole_key_prefix.begin(), hole_key_prefix.end()), std::nullopt};
  append(out.key, as_bytes(note.group));
  if (!note.hole) return out;
  wire::Encoder encoder(out.value.emplace(Buffer{hole_format}), 0, false);
  Hole::describe(encoder, *note.hole);
  return out;
}

HoleNote decode_hole(Bytes key, std::optional<Bytes> value) {
  HoleNote note{std::string(as_text(key.subspan(hole_key_prefix.size()))), std::nullopt};
  if (!value || value->empty() || (*value)[0] != hole_format) return note;
  Hole hole;
  wire::Decoder decoder(value->subspan(1), 0, false);
  Hole::describe(decoder, hole);
  if (decoder.ok()) note.hole = std::move(hole);
  return note;
}

}  // namespace edgelog::broker::group
