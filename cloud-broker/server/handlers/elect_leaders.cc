// ElectLeaders (43), versions 0-2: asks leaders to hand over to the partitions' preferred replicas, and answers when
// those lead. Any broker serves it.
// Refuses per partition: 3, 31, 80 (the preferred replica cannot be reached), 84 (it leads already), 7 (it does not
// catch up in time). Unclean elections find nothing to do: 84, or 83 where there is no leader, since only a majority
// has what was acknowledged.
#include "common/wire/elect_leaders.h"

#include <algorithm>
#include <utility>

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

namespace {

using wire::ErrorCode;
using ElectionRequest = wire::ElectLeadersRequest;
using ElectionResponse = wire::ElectLeadersResponse;
constexpr std::int8_t preferred_election = 0;
constexpr Duration timeout_max = seconds(60);

// None: the election is needed, and possible.
std::pair<ErrorCode, const char*> refusal(const World& world, const Topic& topic, PartitionIndex index, bool unclean) {
  const auto number = static_cast<std::size_t>(index.value());
  const NodeId leader = world.cluster.leader({topic.id, index}).node;
  if (unclean && leader.value() < 0)
    return {ErrorCode::eligible_leaders_not_available, "A majority of the replicas is needed to elect a leader."};
  if (unclean || number >= topic.replicas.size() || topic.replicas[number].front() == leader)
    return {ErrorCode::election_not_needed, "Leader election not needed for topic partition."};
  const NodeId preferred = topic.replicas[number].front();
  if (!world.cluster.member(preferred) || is_added(topic, index, preferred))
    return {ErrorCode::preferred_leader_not_available,
            "The preferred replica cannot be reached, or is still being copied."};
  return {ErrorCode::none, ""};
}

std::vector<ElectionRequest::Topic> all_partitions(const World& world) {
  std::vector<ElectionRequest::Topic> all;
  for (const auto& [name, topic] : world.controller.topics()) {
    auto& each = all.emplace_back(ElectionRequest::Topic{name, {}});
    for (std::int32_t index = 0; index < topic.partitions; ++index) each.partitions.emplace_back(index);
  }
  return all;
}

}  // namespace

void handle_elect_leaders(World& world, const Context& context, const wire::ElectLeadersRequest& request) {
  ElectionResponse response;
  std::vector<Elections::Awaited> awaited;
  const bool all = !request.topic_partitions;  // those that need nothing are left out then
  for (const auto& wanted : all ? all_partitions(world) : *request.topic_partitions) {
    ElectionResponse::Topic answers{wanted.topic, {}};
    const Topic* const topic = world.controller.find(wanted.topic);
    for (const PartitionIndex index : wanted.partitions) {
      const bool known = topic != nullptr && index.value() >= 0 && index.value() < topic->partitions;
      const auto [error, why] = known ? refusal(world, *topic, index, request.election_type != preferred_election)
                                      : std::pair{ErrorCode::unknown_topic_or_partition, "No such partition."};
      if (all && error == ErrorCode::election_not_needed) continue;
      if (error == ErrorCode::none) {
        awaited.push_back({{topic->id, index},
                           topic->replicas[static_cast<std::size_t>(index.value())].front(),
                           response.replica_election_results.size(),
                           answers.partition_result.size()});
      }
      answers.partition_result.push_back({index, error, text_or_null(why)});
    }
    if (!all || !answers.partition_result.empty()) response.replica_election_results.push_back(std::move(answers));
  }
  const Duration timeout = std::clamp(milliseconds(request.timeout_ms.value()), Duration{0}, timeout_max);
  world.elections.hold(context, std::move(response), std::move(awaited), context.at.now + timeout);
}

}  // namespace edgelog::broker
