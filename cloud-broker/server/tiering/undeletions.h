#pragma once
// Brings history that was set aside back as a topic (docs/internals/decisions/backup.md). The controller first builds
// each partition on its own disk, as its only voter, and then writes the topic's record. The other brokers copy it as
// after a restore. Shard thread only.
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cloud-broker/server/feature_gate.h"
#include "cloud-broker/server/tiering/generations.h"
#include "cloud-broker/tier/bucket.h"

namespace edgelog::broker {

class Undeletions {
 public:
  Undeletions(World& world, const Replication* cluster, Generations& generations, tier::Bucket& bucket)
      : world_(world), gate_(world, cluster), generations_(generations), bucket_(bucket) {}

  // Answers REQUEST_TIMED_OUT while the work goes on. The caller repeats it until it gets the outcome.
  void undelete(const std::string& id, const std::string& name, const MetadataLog::Done& done);
  void tick(At at);

 private:
  struct Job {
    std::string id;
    TopicRecord topic;
    std::map<PartitionIndex, Tier> tiers = {};
    std::uint64_t term = 0;
    std::optional<std::pair<wire::ErrorCode, std::string>> outcome = {};
    Instant ended_at{};
    std::string lost = {};  // the offsets whose objects are damaged or missing
  };
  MetadataDecision plan_topic(const Aside& aside, const std::string& name) const;
  void build_partition(const std::shared_ptr<Job>& job, PartitionIndex index, const tier::Bucket::Done<Ok>& done);
  Status lead(const Job& job, const PartitionId& id);
  void publish(const std::shared_ptr<Job>& job);
  void end(Job& job, wire::ErrorCode error, std::string message);

  World& world_;
  FeatureGate gate_;
  Generations& generations_;
  tier::Bucket& bucket_;
  At at_{};
  std::map<std::string, std::shared_ptr<Job>> jobs_;  // by the aside's id
};

}  // namespace edgelog::broker
