#pragma once
// What the cluster's metadata says of partitions that have records in the bucket (cloud-broker/tier). Writing such a
// record is what commits an upload.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "cloud-broker/controller/topic_config.h"
#include "common/base/ids.h"

namespace edgelog::broker {

struct Tier {
  // Where its new objects go, with a final slash. The controller chooses it before the first upload.
  std::string folder;
  // The bucket holds a copy of a compacted log, for restores. Brokers neither trim nor read for it.
  bool whole = false;
  std::int64_t version = 0;   // counts its manifests
  std::string manifest = {};  // the key of the latest; empty in version 0

  // The rest repeats the manifest, so that brokers decide without the bucket.
  Offset start{0}, end{0};
  LeaderEpoch epoch{-1};                      // no batch below `end` has a later one
  std::uint64_t bytes = 0, stored_bytes = 0;  // of its batches, and of its objects
  std::int64_t append_ms = -1;                // of its newest batch, or later
  // The first object, which retention takes next. It begins below `start` where it holds deleted records.
  struct Oldest {
    Offset base{0}, end{0};
    std::uint64_t bytes = 0;
    std::int64_t append_ms = -1;
    bool operator==(const Oldest&) const = default;
  };
  Oldest oldest = {};

  bool empty() const { return start >= end; }
  bool operator==(const Tier&) const = default;
  static void describe(auto& v, auto& m) {
    v.field(m.folder);
    v.field(m.whole);
    v.field(m.version);
    v.field(m.manifest);
    v.field(m.start);
    v.field(m.end);
    v.field(m.epoch);
    v.field(m.bytes);
    v.field(m.stored_bytes);
    v.field(m.append_ms);
    v.field(m.oldest.base);
    v.field(m.oldest.end);
    v.field(m.oldest.bytes);
    v.field(m.oldest.append_ms);
  }
};

using TierKey = std::pair<Uuid, PartitionIndex>;  // the topic's id, and the partition
using Tiers = std::map<TierKey, Tier>;

struct TierRecord {
  TierKey partition;
  std::optional<Tier> value;  // none: nothing of it is to stay in the bucket
  bool operator==(const TierRecord&) const = default;
};

void apply(Tiers& tiers, const TierRecord& record);
// T2: whether `next` is the successor of the partition's latest record. Of two leaders that upload, only one succeeds.
bool follows(const Tiers& tiers, const TierKey& partition, const Tier& next);

// Whether a topic asks for its history to move to the bucket. Earlier versions let compacted topics say so, too.
bool wants_tiering(const TopicConfig& config);

// Whether the bucket gets a topic's new records, as its history or as the copy of a compacted log.
bool is_uploaded(const TopicConfig& config);
// The settings of a new topic where new topics are tiered by default.
TopicConfig tiered_by_default(const std::string& name, TopicConfig config);

struct TierFacts {
  bool has_bucket = false;   // this broker
  bool has_history = false;  // the topic, in the bucket
};
// Why a topic's settings may not change in this way; nothing if they may. `before` is empty for a new topic.
std::optional<std::string> refuse_tiering(const TopicConfig& before, const TopicConfig& after, TierFacts facts);

}  // namespace edgelog::broker
