#pragma once
// What the handlers of a shard share. Everything here lives on the shard's thread.
#include <span>

#include "cloud-broker/server/audit.h"
#include "cloud-broker/server/cluster_view.h"
#include "cloud-broker/server/commit_waits.h"
#include "cloud-broker/server/context.h"
#include "cloud-broker/server/deletions.h"
#include "cloud-broker/server/elections.h"
#include "cloud-broker/server/fetches.h"
#include "cloud-broker/server/forwarding.h"
#include "cloud-broker/server/group_service.h"
#include "cloud-broker/server/metadata_log.h"
#include "cloud-broker/server/produces.h"
#include "cloud-broker/server/replies.h"
#include "cloud-broker/server/settings.h"

namespace edgelog::broker {

class AccessLog;
class AuditTrail;
class ClientLimits;
class ConsumerService;
class LakeWaits;
class Removals;
class SiteIndexes;
class Throttles;
class TierService;
class TransactionService;
struct World;

// An API that is served: its versions, and what takes a decoded request apart. `body` is behind the header.
struct Route {
  const wire::Api* api;
  void (*handle)(World& world, Context& context, Bytes body);
};

struct World {
  const BrokerSettings& settings;
  std::span<const Route> routes;
  Store& store;
  Controller& controller;
  MetadataLog& metadata;
  GroupService& groups;
  CommitWaits& waits;
  Produces& produces;
  Fetches& fetches;
  Replies& replies;
  BrokerMetrics& metrics;
  record::Scratch& scratch;  // for looking into batches
  record::Compressor& compressor;
  const ClusterView& cluster;
  Forwarding& forwarding;
  Elections& elections;
  Deletions& deletions;
  Audit& audit;

  // Set before the first request; they refer to this World.
  TransactionService* transactions = nullptr;
  AccessLog* access = nullptr;
  AuditTrail* trail = nullptr;
  Removals* removals = nullptr;
  ConsumerService* consumers = nullptr;
  TierService* tier = nullptr;
  ClientLimits* limits = nullptr;
  Throttles* throttles = nullptr;
  SiteIndexes* site_indexes = nullptr;
  LakeWaits* lake_waits = nullptr;

  // Whether the cluster has this partition, on any broker.
  bool exists(const std::string& topic, PartitionIndex index) const {
    const Topic* known = controller.find(topic);
    return known != nullptr && index.value() >= 0 && index.value() < known->partitions;
  }
  // This broker's replica. Null does not mean that the partition is unknown: ask exists().
  Partition* find(const Topic& topic, PartitionIndex index) const { return store.find({topic.id, index}); }
  Partition* find(const std::string& topic, PartitionIndex index) const {
    const Topic* known = controller.find(topic);
    return known != nullptr ? find(*known, index) : nullptr;
  }
};

}  // namespace edgelog::broker
