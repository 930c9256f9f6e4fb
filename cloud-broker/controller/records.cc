#include "cloud-broker/controller/records.h"

#include <vector>

#include "common/text/numbers.h"
#include "common/wire/codec.h"
#include "common/wire/features.h"

namespace edgelog::broker {

namespace {

enum class Kind : std::uint8_t {
  topic = 1,
  producer_ids = 2,
  feature = 3,
  credential = 4,
  acl = 5,
  broker = 6,
  tier = 7,
  quota = 9,
  generation = 10,
  erasure = 20
};
constexpr std::uint8_t format_version = 1;
constexpr std::uint8_t replicated_version = 2;  // of a topic whose partitions name their replicas
constexpr std::uint8_t assigned_version = 3;    // and got them later
constexpr std::uint8_t moved_version = 4;       // or others since

struct KeyMessage {
  static constexpr wire::Api api{0, "MetadataKey", 1, 1};
  std::uint8_t version = format_version;
  Kind kind{};
  std::string name;  // empty for what there is one of
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.version);
    v.field(m.kind);
    v.field(m.name);
  }
};

struct TopicMessage {
  static constexpr wire::Api api{0, "MetadataTopic", 1, 1};
  struct Config {
    std::string name, value;
    template <class V>
    static void describe(V& v, auto& m) {
      v.field(m.name);
      v.field(m.value);
    }
  };
  struct Move {
    PartitionIndex partition;
    TopicRecord::Move move;
    template <class V>
    static void describe(V& v, auto& m) {
      v.field(m.partition);
      v.field(m.move.change);
      v.field(m.move.adding);
      v.field(m.move.removing);
      v.field(m.move.unsettled);
    }
  };
  std::uint8_t version = format_version;
  Uuid id{};
  std::int32_t partitions = 0;
  std::vector<Config> config;
  Replicas replicas;
  std::int32_t assigned = 0;
  std::vector<Move> moves;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.version);
    v.field(m.id);
    v.field(m.partitions);
    v.field(m.config);
    v.field(m.replicas, wire::since(replicated_version));
    v.field(m.assigned, wire::since(assigned_version));
    v.field(m.moves, wire::since(moved_version));
  }
};

struct ProducerIdsMessage {
  static constexpr wire::Api api{0, "MetadataProducerIds", 1, 1};
  std::uint8_t version = format_version;
  ProducerId next{};
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.version);
    v.field(m.next);
  }
};

struct BrokerMessage {
  static constexpr wire::Api api{0, "MetadataBroker", 1, 1};
  std::uint8_t version = format_version;
  Membership membership = Membership::member;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.version);
    v.field(m.membership);
  }
};

struct TierKeyMessage {
  static constexpr wire::Api api{0, "MetadataTierKey", 1, 1};
  std::uint8_t version = format_version;
  Kind kind = Kind::tier;
  TierKey partition = {};
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.version);
    v.field(m.kind);
    v.field(m.partition.first);
    v.field(m.partition.second);
  }
};

struct TierMessage {
  static constexpr wire::Api api{0, "MetadataTier", 1, 1};
  std::uint8_t version = format_version;
  Tier tier = {};
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.version);
    v.field(m.tier);
  }
};

template <class M>
Buffer bytes_of(const M& message) {
  Buffer out;
  wire::encode(message, message.version, out);
  return out;
}

template <class M>
bool parse(Bytes bytes, M& message, std::uint8_t newest = format_version) {
  const std::uint8_t version = bytes.empty() ? 0 : std::to_integer<std::uint8_t>(bytes[0]);
  return version >= format_version && version <= newest && wire::decode(bytes, version, message);
}

std::optional<MetadataRecord> decode_topic(std::string name, std::optional<Bytes> value) {
  TopicRecord record{std::move(name), std::nullopt};
  if (!value) return record;
  TopicMessage message;
  if (!parse(*value, message, moved_version) || message.partitions < 1) return std::nullopt;
  const bool placed = message.version >= replicated_version;
  if (placed && message.replicas.size() != static_cast<std::size_t>(message.partitions)) return std::nullopt;
  record.value = TopicRecord::Value{};  // clang cannot emplace a nested class with member initialisers here
  auto& into = *record.value;
  into.id = message.id;
  into.partitions = message.partitions;
  into.replicas = std::move(message.replicas);
  into.assigned = message.assigned;
  for (auto& each : message.moves) {
    if (each.partition.value() < 0 || each.partition.value() >= message.partitions) return std::nullopt;
    into.moves[each.partition] = std::move(each.move);
  }
  for (auto& each : message.config) into.config[std::move(each.name)] = std::move(each.value);
  return record;
}

std::optional<MetadataRecord> decode_tier(Bytes key, std::optional<Bytes> value) {
  TierKeyMessage parsed;
  TierMessage message;
  if (!parse(key, parsed) || (value && !parse(*value, message))) return std::nullopt;
  return TierRecord{parsed.partition, value ? std::optional(std::move(message.tier)) : std::nullopt};
}

}  // namespace

EncodedMetadata encode(const MetadataRecord& record) {
  if (const auto* tier = std::get_if<TierRecord>(&record)) {
    return {bytes_of(TierKeyMessage{.partition = tier->partition}),
            tier->value ? std::optional(bytes_of(TierMessage{.tier = *tier->value})) : std::nullopt};
  }
  if (const auto* aside = std::get_if<AsideRecord>(&record))
    return {aside_key(aside->id), aside->value ? std::optional(encode_aside(*aside->value)) : std::nullopt};
  if (const auto* topic = std::get_if<TopicRecord>(&record)) {
    EncodedMetadata out{bytes_of(KeyMessage{format_version, Kind::topic, topic->name}), std::nullopt};
    if (!topic->value) return out;
    const auto& made = *topic->value;
    const std::uint8_t version = made.replicas.empty() ? format_version
                                 : !made.moves.empty() ? moved_version
                                 : made.assigned == 0  ? replicated_version
                                                       : assigned_version;
    TopicMessage message{version, made.id, made.partitions, {}, made.replicas, made.assigned, {}};
    for (const auto& [partition, move] : made.moves) message.moves.push_back({partition, move});
    for (const auto& [name, value] : made.config) message.config.push_back({name, value});
    out.value = bytes_of(message);
    return out;
  }
  if (const auto* feature = std::get_if<FeatureRecord>(&record))
    return {bytes_of(KeyMessage{format_version, Kind::feature, feature->name}), Buffer(1, std::byte{format_version})};
  if (const auto* broker = std::get_if<BrokerRecord>(&record))
    return {bytes_of(KeyMessage{format_version, Kind::broker, std::to_string(broker->node.value())}),
            bytes_of(BrokerMessage{format_version, broker->membership})};
  const auto& ids = std::get<ProducerIdsRecord>(record);
  return {bytes_of(KeyMessage{format_version, Kind::producer_ids, {}}),
          bytes_of(ProducerIdsMessage{format_version, ids.next})};
}

bool is_tier_record(Bytes key) { return key.size() >= 2 && static_cast<Kind>(key[1]) == Kind::tier; }

std::optional<MetadataRecord> decode_metadata(Bytes key, std::optional<Bytes> value) {
  const Kind kind = key.size() >= 2 ? static_cast<Kind>(key[1]) : Kind{};
  if (kind == Kind::credential || kind == Kind::acl || kind == Kind::quota || kind == Kind::erasure)
    return AccessRecord{};
  if (is_aside_key(key)) {
    auto aside = decode_aside(key, value);
    return aside ? std::optional<MetadataRecord>(std::move(*aside)) : std::nullopt;
  }
  if (kind == Kind::generation) return AccessRecord{};  // likewise read elsewhere: cloud-broker/tier/generation.h
  if (kind == Kind::tier) return decode_tier(key, value);
  KeyMessage parsed;
  if (!parse(key, parsed)) return std::nullopt;
  switch (parsed.kind) {
    case Kind::topic: return decode_topic(std::move(parsed.name), value);
    case Kind::feature:
      if (!value || value->size() != 1 || (*value)[0] != std::byte{format_version}) return std::nullopt;
      if (!wire::supports_feature(parsed.name)) return std::nullopt;
      return FeatureRecord{std::move(parsed.name)};
    case Kind::producer_ids: {
      ProducerIdsMessage message;
      if (!value || !parse(*value, message)) return std::nullopt;
      return ProducerIdsRecord{message.next};
    }
    case Kind::broker: {
      BrokerMessage message;
      const auto node = text::to_number<std::int32_t>(parsed.name);
      if (!node || !value || !parse(*value, message) || message.membership > Membership::removed) return std::nullopt;
      return BrokerRecord{NodeId{*node}, message.membership};
    }
    default: break;
  }
  return std::nullopt;
}

}  // namespace edgelog::broker
