#include "cloud-broker/tier/generation.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/text/iso8601.h"
#include "common/wire/codec.h"

namespace edgelog::broker::tier {
namespace {

constexpr std::byte generation_format{1};
constexpr std::array generation_key{generation_format, std::byte{10}};

}  // namespace

bool Generation::descends_from(const std::string& other) const {
  return name == other || std::ranges::count(borrowed, other) > 0 || std::ranges::count(owned, other) > 0;
}

std::string generation_name(WallMillis now, std::uint64_t random) {
  const std::string time = text::format_iso8601(now);
  return fmt::format("{}-{:012x}", time.substr(0, time.find('T')), random >> 16);
}

Generation child_of(const Generation& parent, std::string name) {
  Generation child{std::move(name), LeaderEpoch{-1}, parent.owned};
  child.borrowed.insert(child.borrowed.end(), parent.borrowed.begin(), parent.borrowed.end());
  if (!parent.name.empty()) child.borrowed.push_back(parent.name);
  return child;
}

void take_over(Generation& generation) {
  for (std::string& name : std::exchange(generation.borrowed, {})) generation.owned.push_back(std::move(name));
}

std::vector<std::string> claimed_by(const Generation& generation) {
  std::vector<std::string> names{generation.name};
  for (std::size_t left = generation.borrowed.size(); left > 0 && names.back().ends_with(fork_ending);)
    names.push_back(generation.borrowed[--left]);
  return names;
}

EncodedMetadata inherited_record(std::string_view earlier) {
  Buffer key{generation_key[0], generation_key[1], std::byte{2}};
  append(key, as_bytes(earlier));
  return {std::move(key), Buffer{generation_format}};
}

EncodedMetadata encode(const Generation& generation) {
  Buffer value{generation_format};
  wire::Encoder encoder(value, 0, false);
  Generation::describe(encoder, generation);
  return {Buffer(generation_key.begin(), generation_key.end()), std::move(value)};
}

bool is_generation(Bytes key) { return std::ranges::equal(key, generation_key); }

std::optional<Generation> decode_generation(Bytes value) {
  if (value.empty() || value[0] != generation_format) return std::nullopt;
  Generation generation;
  wire::Decoder decoder(value.subspan(1), 0, false);
  Generation::describe(decoder, generation);
  if (!decoder.ok() || decoder.left() > 0) return std::nullopt;
  return generation;
}

}  // namespace edgelog::broker::tier
