#include "cloud-broker/group/classic_payloads.h"

#include <algorithm>
#include <set>

#include "common/wire/codec.h"

namespace edgelog::broker::group {

namespace {

constexpr wire::Version payload_version_max = 3;  // later versions only append fields
constexpr wire::Nullable payload_or_null = wire::nullable(wire::always);

struct SubscriptionPayload {
  ClassicSubscription subscription;
  std::optional<Bytes> user_data;
  std::int32_t generation = -1;
  static void describe(auto& v, auto& m) {
    v.field(m.subscription.topics);
    v.field(m.user_data, wire::always, payload_or_null);
    v.field(m.subscription.owned, wire::since(1));
    v.field(m.generation, wire::since(2));
    v.field(m.subscription.rack, wire::since(3), payload_or_null);
  }
};

struct AssignmentPayload {
  std::vector<NamedPartitions> topics;
  std::optional<Bytes> user_data;
  static void describe(auto& v, auto& m) {
    v.field(m.topics);
    v.field(m.user_data, wire::always, payload_or_null);
  }
};

// The standard assignors use their data only to remember earlier assignments, so they can do without it.
bool is_standard_assignor(const std::string& name) {
  return name == "range" || name == "roundrobin" || name == "sticky" || name == "cooperative-sticky";
}

template <class Payload>
std::optional<Payload> decode_payload(Bytes bytes, wire::Version version) {
  wire::Decoder decoder(bytes, version, false);
  Payload payload;
  decoder.field(payload);
  if (!decoder.ok()) return std::nullopt;
  return payload;
}

template <class Payload>
std::optional<Payload> read_payload(const std::string& assignor, Bytes bytes) {
  if (bytes.size() < sizeof(wire::Version)) return std::nullopt;
  const auto version = load_big<wire::Version>(bytes.data());
  if (version < 0) return std::nullopt;
  auto payload = decode_payload<Payload>(bytes.subspan(sizeof version), std::min(version, payload_version_max));
  // kafka-go announces version 1 and sends version 0 (its issue 1156).
  if (!payload && version == 1) payload = decode_payload<Payload>(bytes.subspan(sizeof version), 0);
  if (payload && !payload->user_data.value_or(Bytes{}).empty() && !is_standard_assignor(assignor)) return std::nullopt;
  return payload;
}

}  // namespace

std::optional<ClassicSubscription> read_subscription(const Protocol& protocol) {
  auto payload = read_payload<SubscriptionPayload>(protocol.name, protocol.metadata);
  if (!payload) return std::nullopt;
  ClassicSubscription& subscription = payload->subscription;
  const std::set<std::string> sorted(subscription.topics.begin(), subscription.topics.end());
  subscription.topics.assign(sorted.begin(), sorted.end());
  if (subscription.rack == "") subscription.rack.reset();
  return std::move(subscription);
}

std::optional<std::vector<NamedPartitions>> read_assignment(const std::string& assignor, Bytes bytes) {
  if (bytes.empty()) return std::vector<NamedPartitions>{};  // The leader has not assigned it anything.
  auto payload = read_payload<AssignmentPayload>(assignor, bytes);
  if (!payload) return std::nullopt;
  return std::move(payload->topics);
}

Buffer write_assignment(const Protocol& protocol, const Grants& assigned, const TopicDirectory& directory) {
  AssignmentPayload payload;
  for (const auto& [partition, granted] : assigned) {
    const auto topic = directory.find(partition.topic);
    if (!topic) continue;
    if (payload.topics.empty() || payload.topics.back().topic != topic->name)
      payload.topics.push_back({std::string(topic->name), {}});
    payload.topics.back().indexes.push_back(partition.index);
  }
  const bool has_version = protocol.metadata.size() >= sizeof(wire::Version);
  const auto version = has_version ? load_big<wire::Version>(protocol.metadata.data()) : wire::Version{0};
  Buffer out;
  wire::Encoder encoder(out, 0, false);
  encoder.field(std::min(version, payload_version_max));
  encoder.field(payload);
  return out;
}

ResolvedPartitions resolve(const std::vector<NamedPartitions>& named, const TopicDirectory& directory) {
  ResolvedPartitions resolved;
  for (const NamedPartitions& each : named) {
    const auto topic = directory.find(each.topic);
    for (const PartitionIndex index : each.indexes) {
      if (topic && index.value() >= 0 && index.value() < topic->partitions)
        resolved.partitions.insert({topic->id, index});
      else
        resolved.complete = false;
    }
  }
  return resolved;
}

}  // namespace edgelog::broker::group
