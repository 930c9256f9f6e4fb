#include "cloud-broker/cluster/survivor.h"

#include "cloud-broker/cluster/known_peers.h"
#include "cloud-broker/cluster/restorer.h"
#include "cloud-broker/cluster/salvager.h"
#include "cloud-broker/controller/controller.h"
#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/server/internal_log.h"
#include "common/raft/salvage.h"

namespace edgelog::broker::cluster {

namespace {
SurvivingPartition describe_survivor(std::string name, const Partition* partition) {
  using State = SurvivingPartition::State;
  if (partition == nullptr) return {std::move(name), State::absent, {}, {}};
  if (!partition->damage().empty()) return {std::move(name), State::damaged, {}, {}};
  const State state = partition->vote() == observer ? State::incomplete : State::whole;
  return {std::move(name), state, partition->log_start(), partition->end()};
}
}  // namespace

Result<std::vector<SurvivingPartition>> surviving_partitions(Store& store) {
  Partition* const metadata = store.find({metadata_topic_id, PartitionIndex{0}});
  if (metadata != nullptr && !metadata->damage().empty())
    return Error{Code::corrupt, "its list of topics is damaged: " + metadata->damage()};
  if (metadata == nullptr || metadata->epochs().empty()) return Error{Code::not_found, "it holds no data"};
  metadata->commit(metadata->end());  // others may have committed all of it
  Controller controller({});
  TRY(InternalLog().replay(*metadata, [&](const ReplayedRecord& stored) -> Status {
    const auto record = decode_metadata(stored.key, stored.value);
    if (!record) return Error{Code::unsupported, "its list of topics was written by a newer version"};
    controller.replay(*record);
    return Ok{};
  }));
  std::vector<SurvivingPartition> out{describe_survivor(std::string(metadata_topic) + "-0", metadata)};
  for (const auto& [name, topic] : controller.topics()) {
    for (std::int32_t index = 0; index < topic.partitions; ++index) {
      const PartitionId id{topic.id, PartitionIndex{index}};
      SurvivingPartition& added =
          out.emplace_back(describe_survivor(name + "-" + std::to_string(index), store.find(id)));
      added.id = id;
      if (const auto tier = controller.tiers().find({id.topic, id.index}); tier != controller.tiers().end())
        added.tier = tier->second;
    }
  }
  return out;
}

Status continue_alone(Store& store, port::Disk& disk, const std::string& cluster_id) {
  TRY(store.adopt_cluster(cluster_id));  // first: no old member may see the markers below
  TRY(KnownPeers::forget_all(disk));
  TRY(forget_consent(disk));  // of `recover together`, which would wait for the others
  const NodeId self = store.identity().node;
  LeaderEpoch used = store.identity().epoch;  // The bucket may have brought later ones.
  for (const Partition* const partition : store.all()) used = std::max(used, partition->term());
  const LeaderEpoch epoch{used.value() + raft::epochs_skipped};
  for (Partition* const partition : store.all()) {
    if (!partition->damage().empty()) continue;
    if (lacks_snapshot(*partition)) TRY(partition->log().write_ending());
    partition->note_vote(epoch, self);
    partition->begin_epoch(epoch, {self});
    partition->commit(partition->end());
  }
  return Ok{};
}

}  // namespace edgelog::broker::cluster
