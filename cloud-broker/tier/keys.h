#pragma once
// The keys of objects (docs/internals/formats.md, "Bucket"). No key is written twice with different bytes. Pure
// functions.
//
//   GENERATION/data/TOPIC_ID-PARTITION-BIRTH/VERSION-RANDOM.KIND
//
// BIRTH is the offset of the metadata record that opened the folder, and VERSION that of the first manifest that may
// name the object. Both let a sweep tell, without a clock, what will never be named from what is not named yet.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cloud-broker/controller/tiers.h"

namespace edgelog::broker::tier {

enum class KeyKind : std::uint8_t { batches, manifest, page, producers };

std::string data_prefix(std::string_view generation);  // GENERATION/data/
std::string folder_name(std::string_view generation, const TierKey& partition, Offset birth);
// The key of an object that the successor of `latest` shall name.
std::string next_key(const Tier& latest, std::uint64_t random, KeyKind kind);

// Manifests and pages are stored twice, since the loss of one would hide all that it lists.
std::string spare_key(std::string_view key);

struct ParsedKey {
  std::string generation, folder;
  TierKey partition;
  Offset birth;
  std::int64_t version = 0;
};
// Nothing for a key of another form. Such an object is not ours, and is never deleted.
std::optional<ParsedKey> parse_key(std::string_view key);

}  // namespace edgelog::broker::tier
