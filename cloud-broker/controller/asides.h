#pragma once
// History that has left a topic for another reason than retention, compaction or DeleteRecords. It stays in the bucket
// for `remote.keep_deleted`, and can be brought back as a topic until then (docs/internals/decisions/bucket.md).
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cloud-broker/controller/tiers.h"
#include "common/base/bytes.h"
#include "common/base/time.h"

namespace edgelog::broker {

struct Aside {
  // The values are stored.
  enum class Cause : std::uint8_t { deleted = 0, tiering_off = 1, recovery = 2, take_over = 3 };
  struct Part {
    PartitionIndex index;
    Tier tier;  // Its `start` is the first offset that is set aside. The manifest may list earlier ones.
    bool operator==(const Part&) const = default;
    static void describe(auto& v, auto& m) {
      v.field(m.index);
      Tier::describe(v, m.tier);
    }
  };

  // The topic as it was.
  Uuid topic{};
  std::string name;
  std::int32_t partitions = 0;
  TopicConfig config;

  Cause cause = Cause::deleted;
  WallMillis at;
  std::vector<Part> parts = {};
  bool purged = false;  // It keeps no object any more. The record stays until the sweep has deleted them.

  std::int64_t events() const;
  // When the oldest of them arrived, or -1.
  std::int64_t since_ms() const;
  bool operator==(const Aside&) const = default;
};
using Asides = std::map<std::string, Aside>;  // by id

struct AsideRecord {
  std::string id;
  std::optional<Aside> value;
  bool operator==(const AsideRecord&) const = default;
};

// The same `source` gives the same id, so a controller that repeats its predecessor's step sets nothing aside twice.
std::string aside_id(std::string_view source);

// The key extends that of the generation's record, which 0.4 passes over, so these records need no feature.
Buffer aside_key(std::string_view id);
Buffer encode_aside(const Aside& aside);
bool is_aside_key(Bytes key);
std::optional<AsideRecord> decode_aside(Bytes key, std::optional<Bytes> value);

// A topic that was undeleted has this setting, which clients cannot change. It lists the ids of the topics that it
// continues, oldest first, since its older objects lie in their folders. The last id may be followed by the ends of
// its partitions.
inline constexpr const char* previous_ids_config = "edgelog.previous.ids";
std::vector<Uuid> previous_ids(const TopicConfig& config);
// Where a partition of the deleted topic `id` ended when it came back as the topic with this `config`. Nothing: that
// topic is not its direct successor.
std::optional<Offset> undeleted_end(const TopicConfig& config, const Uuid& id, PartitionIndex partition);
// The settings of the topic that brings `aside` back.
TopicConfig undeleted_config(const Aside& aside);

}  // namespace edgelog::broker
