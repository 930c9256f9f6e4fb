#pragma once
// The records of `__cluster_metadata`, our own format: docs/internals/formats.md, "Cluster metadata". Keys are the
// identity of what they describe, so that compaction keeps the latest.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cloud-broker/controller/asides.h"
#include "cloud-broker/controller/tiers.h"
#include "cloud-broker/controller/topic_config.h"
#include "common/base/bytes.h"
#include "common/base/ids.h"

namespace edgelog::broker {

// The brokers that keep each partition, the preferred leader first. Empty: a broker that is alone keeps all.
using Replicas = std::vector<std::vector<NodeId>>;

struct TopicRecord {
  // Of a partition that was given to other brokers since it was created.
  struct Move {
    std::int32_t change = 0;  // counts them, so that a report of an earlier one is recognised
    // Until it is over, as clients see it. The partition's replicas are its next ones, then those in `removing`.
    std::vector<NodeId> adding, removing;
    // Others that an earlier change concerned, which was replaced or cancelled before it was over. Whether they vote is
    // unknown, so they keep their copies.
    std::vector<NodeId> unsettled;
    bool under_way() const { return !adding.empty() || !removing.empty() || !unsettled.empty(); }
    bool operator==(const Move&) const = default;
  };
  struct Value {
    Uuid id{};
    std::int32_t partitions = 0;
    TopicConfig config;
    Replicas replicas = {};
    // The first so many partitions are older than these replicas: their logs say who votes.
    std::int32_t assigned = 0;
    std::map<PartitionIndex, Move> moves = {};
    bool operator==(const Value&) const = default;
  };
  std::string name;
  std::optional<Value> value;  // none: deleted
  bool operator==(const TopicRecord&) const = default;
};

struct ProducerIdsRecord {
  ProducerId next{};  // every id below may have been handed out
  bool operator==(const ProducerIdsRecord&) const = default;
};

// The feature (common/wire/features.h) is enabled, for good.
struct FeatureRecord {
  std::string name;
  bool operator==(const FeatureRecord&) const = default;
};

// The values are stored. A broker without a record is a member.
enum class Membership : std::uint8_t {
  member = 0,
  leaving = 1,  // its replicas move to the others
  removed = 2,  // it keeps none, and shall not vote in the metadata
};
struct BrokerRecord {
  NodeId node;
  Membership membership = Membership::member;
  bool operator==(const BrokerRecord&) const = default;
};

// A user or an ACL: cloud-broker/access reads and writes those.
struct AccessRecord {
  bool operator==(const AccessRecord&) const = default;
};

using MetadataRecord =
    std::variant<TopicRecord, ProducerIdsRecord, FeatureRecord, AccessRecord, BrokerRecord, TierRecord, AsideRecord>;

struct EncodedMetadata {
  Buffer key;
  std::optional<Buffer> value;
};

EncodedMetadata encode(const MetadataRecord& record);
bool is_tier_record(Bytes key);
// Nothing if it is malformed or of a later version: a broker must not run on metadata it does not understand.
std::optional<MetadataRecord> decode_metadata(Bytes key, std::optional<Bytes> value);

}  // namespace edgelog::broker
