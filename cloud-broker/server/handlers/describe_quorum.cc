// DescribeQuorum (55), versions 0-1, answered by the controller: how far each broker has the metadata log. Times of
// followers are -1 (unknown). Refuses: 31; per partition 3 for anything but `__cluster_metadata-0`.
#include "common/wire/describe_quorum.h"

#include <algorithm>

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {

void describe_metadata_quorum(World& world, WallMillis wall, wire::DescribeQuorumResponse::Topic::Partition& out) {
  const Partition& log = world.metadata.partition();
  const NodeId self = world.settings.node;
  out.leader_id = self;
  out.leader_epoch = log.leader_epoch();
  out.high_watermark = log.committed();
  out.voters.push_back({self, log.end(), wall.value(), wall.value()});
  for (const NodeId node : world.settings.controller.nodes) {
    const bool votes = world.metadata.votes(node);
    if (node == self || (!votes && world.controller.membership(node) == Membership::removed)) continue;
    (votes ? out.voters : out.observers).push_back({node, world.cluster.follower_end(log.id(), node)});
  }
}

}  // namespace

void handle_describe_quorum(World& world, const Context& context, const wire::DescribeQuorumRequest& request) {
  if (!controls(world)) return world.forwarding.pass_on(context);
  wire::DescribeQuorumResponse response;
  if (!request.topics.empty() && !request.topics.front().partitions.empty()) {
    const auto& topic = request.topics.front();
    response.topics.push_back({topic.name, {}});
    auto& out = response.topics.back().partitions.emplace_back();
    out.partition_index = topic.partitions.front().partition_index;
    const bool only = request.topics.size() == 1 && topic.partitions.size() == 1;
    if (only && topic.name == metadata_topic && out.partition_index.value() == 0)
      describe_metadata_quorum(world, context.at.wall, out);
    else
      out.error_code = ErrorCode::unknown_topic_or_partition;
  }
  world.replies.send(context, response);
}

}  // namespace edgelog::broker
