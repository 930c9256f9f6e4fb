// ConsumerGroupDescribe (69), versions 0-1. Partitions of deleted topics are left out.
// Refuses per group: 30, 29, 24, 69 (there is none, or it is a classic one: DescribeGroups shows those), 14, 16, and 15
// for what would make the answer too large.
#include "common/wire/consumer_group_describe.h"

#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/group_shared.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

namespace {

using Consumers = wire::ConsumerGroupDescribeResponse;

void show_partition(const World& world, const group::TopicPartition& partition, Consumers::Assignment& out) {
  auto& topics = out.topic_partitions;
  if (topics.empty() || topics.back().topic_id != partition.topic) {
    const Topic* const topic = world.controller.find(partition.topic);
    if (topic == nullptr) return;
    topics.push_back({topic->id, topic->name, {}});
  }
  topics.back().partitions.push_back(partition.index);
}

void show_consumers(const World& world, const group::ConsumerGroup& group, Consumers::Group& out) {
  constexpr std::int8_t classic_member_type = 0, consumer_member_type = 1;
  out.group_state = group.state_name();
  out.group_epoch = group.epoch;
  out.assignment_epoch = group.target_epoch;
  out.assignor_name = group.assignor();
  for (const auto& [id, member] : group.members) {
    const group::Subscription& said = member.subscription;
    Consumers::Member& shown = out.members.emplace_back();
    shown = {id,
             said.instance_id,
             said.rack,
             member.ownership.epoch,
             said.client_id,
             said.client_host,
             said.topics,
             said.pattern,
             {},
             {},
             said.classic ? classic_member_type : consumer_member_type};
    group::Grants owned = member.ownership.assigned;
    owned.insert(member.ownership.revoking.begin(), member.ownership.revoking.end());
    for (const auto& [partition, granted] : owned) show_partition(world, partition, shown.assignment);
    for (const auto& partition : member.target) show_partition(world, partition, shown.target_assignment);
  }
}

}  // namespace

void handle_consumer_group_describe(World& world, const Context& context,
                                    const wire::ConsumerGroupDescribeRequest& request) {
  const auto collected = collect<Consumers>(world, context);
  std::size_t bytes = 0;
  collected->response.groups.resize(request.group_ids.size());
  for (std::size_t i = 0; i < request.group_ids.size(); ++i) {
    Consumers::Group& out = collected->response.groups[i];
    out.group_id = request.group_ids[i];
    out.error_code = check_group(out.group_id);
    if (out.error_code == wire::ErrorCode::none)
      out.error_code = has_no_groups(world) ? wire::ErrorCode::group_id_not_found : world.groups.refusal(out.group_id);
    if (out.error_code != wire::ErrorCode::none) continue;
    const auto look = [&](const group::Coordinator& coordinator) {
      const group::ConsumerGroup* const group = coordinator.consumer_group(out.group_id);
      if (group == nullptr) {
        out.error_code = wire::ErrorCode::group_id_not_found;
        out.error_message = coordinator.knows(out.group_id) ? "This is a classic group." : "There is no such group.";
      } else if (bytes > response_bytes_max) {
        out.error_code = wire::ErrorCode::coordinator_not_available;  // asked for alone, it can be told
      } else {
        bytes += group->held_bytes();
        show_consumers(world, *group, out);
        if (request.include_authorized_operations) out.authorized_operations = group_operations;
      }
    };
    collected->expect();
    world.groups.read(out.group_id, look, [collected, i](wire::ErrorCode error) {
      Consumers::Group& shown = collected->response.groups[i];
      if (error != wire::ErrorCode::none) shown = {.error_code = error, .group_id = shown.group_id};
      collected->arrive();
    });
  }
  collected->arrive();
}

}  // namespace edgelog::broker
