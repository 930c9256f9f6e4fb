#pragma once
// The cluster's metadata: topics with their ids, partition counts and configuration, and the producer ids
// that were handed out. A pure core: a decision gives the record and the answer; the caller appends the
// record to `__cluster_metadata`, replays it, and holds the answer until it is committed. Shard thread only.
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cloud-broker/controller/reassignment.h"
#include "cloud-broker/controller/records.h"
#include "cloud-broker/controller/topic_config.h"
#include "common/wire/errors.h"

namespace edgelog::broker {

inline constexpr const char* offsets_topic = "__consumer_offsets";
inline constexpr const char* metadata_topic = "__cluster_metadata";
// The metadata log's own topic id, Kafka's reserved one.
inline constexpr Uuid metadata_topic_id{
    std::byte{0}, std::byte{0}, std::byte{0}, std::byte{0}, std::byte{0}, std::byte{0}, std::byte{0}, std::byte{0},
    std::byte{0}, std::byte{0}, std::byte{0}, std::byte{0}, std::byte{0}, std::byte{0}, std::byte{0}, std::byte{1}};

inline constexpr const char* transaction_topic = "__transaction_state";
inline constexpr std::int32_t transaction_partitions = 8;  // fixed: it decides which one holds an id

struct ControllerSettings {
  std::int32_t default_partitions = 1;  // Kafka's num.partitions
  std::int32_t topics_max = 10'000;
  std::int32_t partitions_max = 10'000;        // of all topics
  std::int32_t offsets_partitions = 8;         // of __consumer_offsets; see README.md
  std::int64_t producer_id_block = 1000;       // as Kafka
  std::vector<NodeId> nodes = {};              // of the cluster; empty: this broker is alone
  std::function<bool(NodeId)> reachable = {};  // new partitions avoid the others; none: all are
  std::function<bool(NodeId)> joined = {};     // it votes in the metadata; likewise
  bool has_bucket = false;                     // this broker, for tiered topics
};

inline constexpr std::size_t cluster_brokers_min = 3;

struct Topic : TopicRecord::Value {
  std::string name;
};

struct NewTopic {
  std::string name;
  std::int32_t partitions = -1;          // -1: the default
  std::int16_t replication_factor = -1;  // -1: as many as there are brokers, but three of four
  TopicConfig config;
  Replicas replicas = {};  // chosen by the client, for all partitions or for none
};

// `record` is there only where `error` is none.
struct MetadataDecision {
  wire::ErrorCode error = wire::ErrorCode::none;
  std::string message;  // for people
  std::optional<MetadataRecord> record;
};

enum class ConfigOp : std::int8_t { set = 0, remove = 1, append = 2, subtract = 3 };
struct ConfigChange {
  std::string name;
  ConfigOp op = ConfigOp::set;
  std::optional<std::string> value;
};

class Controller {
 public:
  explicit Controller(ControllerSettings settings) : settings_(std::move(settings)) {}

  // `fresh`: a random id for the topic. Errors as CreateTopics: 17, 36, 37, 38, 40, 44.
  MetadataDecision create(const NewTopic& wanted, const Uuid& fresh) const;
  // __consumer_offsets, which clients may not create.
  MetadataDecision create_offsets_topic(const Uuid& fresh) const;
  MetadataDecision create_transaction_topic() const;  // likewise
  MetadataDecision remove(const std::string& topic) const;
  // `chosen`: replicas for each of those that are added; none: any.
  MetadataDecision add_partitions(const std::string& topic, std::int32_t count, const Replicas& chosen = {}) const;
  // All or nothing: IncrementalAlterConfigs' changes, or AlterConfigs' whole new configuration.
  MetadataDecision alter(const std::string& topic, const std::vector<ConfigChange>& changes) const;
  MetadataDecision replace_config(const std::string& topic, const TopicConfig& config) const;

  // What leaders report of partitions that moved, a record for each topic.
  std::vector<TopicRecord> settle(const std::vector<Settled>& reports) const;

  // Of a broker that was alone and belongs to a cluster now: replicas for the topics that have none.
  std::vector<TopicRecord> place_all() const;

  // The next producer id of the claimed block; nothing when it is used up. Then: append and replay
  // claim_producer_ids(), and take again. The id is given out once that record is committed.
  std::optional<ProducerId> take_producer_id();
  MetadataRecord claim_producer_ids() const;

  void replay(const MetadataRecord& record);
  // After the last record of a restart: what is left of the last block may have been handed out.
  void loaded() { next_id_ = claimed_; }

  const Topic* find(const std::string& name) const;
  const Topic* find(const Uuid& id) const;
  // Whether only brokers may create, write and delete it.
  bool is_internal(const std::string& topic) const;
  const std::set<std::string, std::less<>>& features() const { return features_; }
  const std::map<std::string, Topic>& topics() const { return topics_; }
  const Tiers& tiers() const { return tiers_; }
  const Asides& asides() const { return asides_; }
  // Like find(), but it also knows a deleted topic until the folders of its partitions are closed.
  const Topic* find_even_deleted(const Uuid& id) const;
  const ControllerSettings& settings() const { return settings_; }
  Membership membership(NodeId node) const;
  // Of ControllerSettings::nodes, those that were not removed, and those that are not leaving either.
  std::vector<NodeId> brokers() const { return brokers_up_to(Membership::leaving); }
  std::vector<NodeId> staying() const { return brokers_up_to(Membership::member); }

 private:
  // Replicas of `count` more partitions: leaders take turns over the brokers, from a place that the topic's id gives.
  Replicas place(const Uuid& id, std::int32_t first, std::int32_t count, std::int16_t factor) const;
  std::vector<NodeId> candidates(std::size_t copies) const;
  std::vector<NodeId> brokers_up_to(Membership last) const;
  MetadataDecision refuse_alteration(const std::string& topic) const;
  bool has_tiers(const Uuid& topic) const;
  bool has_history(const Topic& topic) const;  // in the bucket
  MetadataDecision with_config(const Topic& topic, TopicConfig config) const;

  ControllerSettings settings_;
  std::map<std::string, Topic> topics_;
  std::map<Uuid, std::string> names_;
  Tiers tiers_;
  Asides asides_;
  std::map<Uuid, Topic> deleted_;  // those that still have tiers
  std::set<std::string, std::less<>> features_;
  std::map<std::string, std::string> collisions_;  // what a topic's name may not collide with, to the name
  std::map<NodeId, Membership> departures_;        // all but members
  std::int64_t partitions_ = 0;
  ProducerId next_id_{0}, claimed_{0};  // [next_id_, claimed_) is ours to hand out
};

// Why a topic may not be called so; nothing if it may.
std::optional<std::string> refuse_topic_name(const std::string& name);

}  // namespace edgelog::broker
