#include "ops/kafka/epochs.h"

#include "common/wire/list_offsets.h"
#include "common/wire/offset_for_leader_epoch.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {
namespace {

Status ask_leader_for_ends(Cluster& cluster, NodeId leader, const Topic& topic, std::vector<EpochOffset>& ends) {
  wire::ListOffsetsRequest request;
  request.isolation_level = 1;
  request.timeout_ms = cluster.timeout_ms();
  request.topics.push_back({topic.name, {}});
  for (const Partition& partition : topic.partitions)
    if (partition.leader == leader) request.topics[0].partitions.push_back({partition.index, LeaderEpoch{-1}, at_end});
  const auto response = TAKE(cluster.ask<wire::ListOffsetsResponse>(leader, request));
  if (response.topics.empty()) return Error{Code::corrupt, "the broker sent an empty response to ListOffsets"};
  for (const auto& told : response.topics[0].partitions) {
    if (told.error_code != wire::ErrorCode::none) return check(told.error_code, "topic " + topic.name);
    const auto at = static_cast<std::size_t>(told.partition_index.value());
    if (at < ends.size()) ends[at] = {told.offset.value(), told.leader_epoch};
  }
  return Ok{};
}

Status ask_all_for_ends(Cluster& cluster, const std::string& name, std::vector<EpochOffset>& ends) {
  const auto topic = TAKE(cluster.topic(name));
  ends.assign(topic.partitions.size(), {});
  for (std::size_t i = 0; i < ends.size(); ++i) {
    if (ends[i].offset >= 0) continue;
    TRY(ask_leader_for_ends(cluster, topic.partitions[i].leader, topic, ends));
    if (ends[i].offset < 0) return Error{Code::timeout, "topic " + name + ": a leader does not know its end yet"};
  }
  return Ok{};
}

}  // namespace

Result<std::vector<EpochOffset>> ends_with_epochs(Cluster& cluster, const std::string& topic) {
  std::vector<EpochOffset> ends;
  TRY(cluster.retrying([&] { return ask_all_for_ends(cluster, topic, ends); }));
  return ends;
}

Result<std::int64_t> end_of_epoch(Cluster& cluster, const std::string& topic, PartitionIndex partition,
                                  LeaderEpoch epoch) {
  const wire::OffsetForLeaderEpochRequest request{NodeId{-1}, {{topic, {{partition, LeaderEpoch{-1}, epoch}}}}};
  std::int64_t end = unknown;
  const auto attempt = [&]() -> Status {
    const auto response =
        TAKE(cluster.ask<wire::OffsetForLeaderEpochResponse>(cluster.leader(topic, partition), request));
    if (response.topics.empty() || response.topics[0].partitions.empty())
      return Error{Code::corrupt, "the broker sent an empty response to OffsetForLeaderEpoch"};
    end = response.topics[0].partitions[0].end_offset.value();
    return check(response.topics[0].partitions[0].error_code, "topic " + topic);
  };
  TRY(cluster.retrying(attempt));
  return end;
}

}  // namespace edgelog::ops
