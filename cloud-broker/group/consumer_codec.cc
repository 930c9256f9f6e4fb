#include "cloud-broker/group/consumer_codec.h"

#include <utility>

#include "common/base/assert.h"
#include "common/wire/codec.h"

namespace edgelog::broker::group {

namespace {

// A topic's partitions as Kafka stores them.
struct StoredTopic {
  Uuid id{};
  std::vector<PartitionIndex> partitions;
  std::vector<std::int32_t> epochs;  // of the grants, one for each partition (KIP-1251)
  static void describe(auto& v, auto& m) {
    v.field(m.id);
    v.field(m.partitions);
    v.tags(wire::tag(0, wire::always, m.epochs));
  }
};
using StoredTopics = std::vector<StoredTopic>;

StoredTopic& add_stored(StoredTopics& topics, const TopicPartition& partition) {
  if (topics.empty() || topics.back().id != partition.topic) topics.push_back({partition.topic, {}, {}});
  topics.back().partitions.push_back(partition.index);
  return topics.back();
}

StoredTopics stored_grants(const Grants& grants) {
  StoredTopics topics;
  for (const auto& [partition, epoch] : grants) add_stored(topics, partition).epochs.push_back(epoch);
  return topics;
}

Grants loaded_grants(const StoredTopics& topics, std::int32_t member_epoch) {
  Grants grants;
  for (const StoredTopic& topic : topics)
    for (std::size_t i = 0; i < topic.partitions.size(); ++i)
      grants[{topic.id, topic.partitions[i]}] = i < topic.epochs.size() ? topic.epochs[i] : member_epoch;
  return grants;
}

// For each value: its key's version, whether the key names a member, and its fields.
template <class Value>
struct Stored;

template <class Value, wire::Version version>
struct StoredEpoch {
  static constexpr wire::Version key = version;
  static constexpr bool of_member = false;
  std::int32_t epoch = 0;
  void store(const Value& value) { epoch = value.epoch; }
  Value load() const { return {epoch}; }
  static void describe(auto& v, auto& m) {
    v.field(m.epoch);
    v.tags();
  }
};
template <>
struct Stored<GroupEpoch> : StoredEpoch<GroupEpoch, 3> {};
template <>
struct Stored<TargetEpoch> : StoredEpoch<TargetEpoch, 6> {};

struct StoredProtocol {
  std::string name;
  Bytes metadata;  // a view of the record or of its bytes
  static void describe(auto& v, auto& m) {
    v.field(m.name);
    v.field(m.metadata);
    v.tags();
  }
};

struct StoredClassicClient {
  std::int32_t session_timeout_ms = 0;
  std::vector<StoredProtocol> protocols;
  static void describe(auto& v, auto& m) {
    v.field(m.session_timeout_ms);
    v.field(m.protocols);
    v.tags();
  }
};

template <>
struct Stored<Subscription> {
  static constexpr wire::Version key = 5;
  static constexpr bool of_member = true;
  Subscription value;
  std::optional<StoredClassicClient> classic;
  void store(const Subscription& from) {
    value = from;
    if (!from.classic) return;
    classic = {from.classic->session_timeout_ms, {}};
    for (const Protocol& each : from.classic->protocols) classic->protocols.push_back({each.name, each.metadata});
  }
  Subscription load() const {
    Subscription loaded = value;
    if (!classic || classic->protocols.empty()) return loaded;
    loaded.classic = {classic->session_timeout_ms, {}};
    for (const StoredProtocol& each : classic->protocols)
      loaded.classic->protocols.push_back({each.name, Buffer(each.metadata.begin(), each.metadata.end())});
    return loaded;
  }
  static void describe(auto& v, auto& m) {
    constexpr wire::Nullable or_null = wire::nullable(wire::always);
    v.field(m.value.instance_id, wire::always, or_null);
    v.field(m.value.rack, wire::always, or_null);
    v.field(m.value.client_id);
    v.field(m.value.client_host);
    v.field(m.value.topics);
    v.field(m.value.pattern, wire::always, or_null);
    v.field(m.value.rebalance_timeout_ms);
    v.field(m.value.assignor, wire::always, or_null);
    v.tags(wire::tag(0, wire::always, m.classic));
  }
};

template <>
struct Stored<Target> {
  static constexpr wire::Version key = 7;
  static constexpr bool of_member = true;
  StoredTopics topics;
  void store(const Target& from) {
    for (const TopicPartition& partition : from.partitions) add_stored(topics, partition);
  }
  Target load() const {
    Target target;
    for (const auto& [partition, epoch] : loaded_grants(topics, 0)) target.partitions.insert(partition);
    return target;
  }
  static void describe(auto& v, auto& m) {
    v.field(m.topics);
    v.tags();
  }
};

template <>
struct Stored<Ownership> {
  static constexpr wire::Version key = 8;
  static constexpr bool of_member = true;
  std::int32_t epoch = 0, previous_epoch = 0;
  bool revokes = false;  // Kafka's member state, of which we write only the first two
  StoredTopics assigned, revoking;
  void store(const Ownership& from) {
    *this = {from.epoch, from.previous_epoch, !from.revoking.empty(), stored_grants(from.assigned),
             stored_grants(from.revoking)};
  }
  Ownership load() const {
    return {epoch, previous_epoch, loaded_grants(assigned, epoch), loaded_grants(revoking, epoch)};
  }
  static void describe(auto& v, auto& m) {
    v.field(m.epoch);
    v.field(m.previous_epoch);
    v.field(m.revokes);
    v.field(m.assigned);
    v.field(m.revoking);
    v.tags();
  }
};

constexpr wire::Version stored_value_version = 0;

template <class Value>
EncodedRecord encode_part(const ConsumerRecord<Value>& record) {
  EncodedRecord out;
  wire::Encoder key(out.key, 0, false);
  key.field(Stored<Value>::key);
  key.field(record.group);
  if (Stored<Value>::of_member) key.field(record.member);
  if (!record.value) return out;
  Stored<Value> stored;
  stored.store(*record.value);
  wire::Encoder value(out.value.emplace(), 0, true);
  value.field(stored_value_version);
  value.field(stored);
  return out;
}

template <class Value>
std::optional<Record> decode_part(Bytes key_bytes, std::optional<Bytes> value_bytes, const char*& why) {
  ConsumerRecord<Value> record;
  wire::Decoder key(key_bytes.subspan(sizeof(wire::Version)), 0, false);
  key.field(record.group);
  if (Stored<Value>::of_member) key.field(record.member);
  why = "malformed key of a consumer group";
  if (!key.ok() || key.left() > 0) return std::nullopt;
  if (!value_bytes) return record;
  wire::Version version = 0;
  Stored<Value> stored;
  wire::Decoder value(*value_bytes, 0, true);
  value.field(version);
  value.field(stored);
  why = "value of a consumer group of an unknown version, or malformed";
  if (!value.ok() || value.left() > 0 || version != stored_value_version) return std::nullopt;
  record.value = stored.load();
  return record;
}

}  // namespace

EncodedRecord encode_consumer_record(const Record& record) {
  return std::visit(
      [](const auto& each) -> EncodedRecord {
        if constexpr (requires { each.member; })
          return encode_part(each);
        else
          UNREACHABLE();
      },
      record);
}

std::optional<Record> decode_consumer_record(Bytes key, std::optional<Bytes> value, const char*& why) {
  switch (load_big<wire::Version>(key.data())) {
    case Stored<GroupEpoch>::key: return decode_part<GroupEpoch>(key, value, why);
    case Stored<Subscription>::key: return decode_part<Subscription>(key, value, why);
    case Stored<TargetEpoch>::key: return decode_part<TargetEpoch>(key, value, why);
    case Stored<Target>::key: return decode_part<Target>(key, value, why);
    case Stored<Ownership>::key: return decode_part<Ownership>(key, value, why);
    default: why = "key of an unknown kind"; return std::nullopt;
  }
}

}  // namespace edgelog::broker::group
