// ListGroups (16), versions 0-5: every group, or those in the given states (v4) of the given types (v5).
// A state that is not known filters everything away, as in Kafka. Held until all that it shows is durable.
// Says 14 beside a list that lacks groups which are still loading, so that no client takes a group for gone.
#include "cloud-broker/server/handlers/list_groups.h"

#include <algorithm>
#include <cctype>

#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/group_shared.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "common/wire/list_groups.h"

namespace edgelog::broker {

namespace {

bool same_ignoring_case(const std::string& a, const std::string& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](char x, char y) {
    return std::tolower(static_cast<unsigned char>(x)) == std::tolower(static_cast<unsigned char>(y));
  });
}

bool passes(const std::vector<std::string>& filter, const std::string& value) {
  return filter.empty() || std::any_of(filter.begin(), filter.end(),
                                       [&](const std::string& each) { return same_ignoring_case(each, value); });
}

}  // namespace

wire::ErrorCode why_groups_are_missing(GroupService& groups, const Controller& controller, const ClusterView& cluster,
                                       Store& store) {
  const Topic* const topic = controller.find(offsets_topic);
  for (std::int32_t index = 0; topic != nullptr && index < topic->partitions; ++index) {
    const PartitionId id{topic->id, PartitionIndex{index}};
    if (cluster.leading(id) == Leading::no || groups.coordinator(id.index) != nullptr) continue;
    const Partition* const partition = store.find(id);
    // A damaged partition never loads, and a lasting error would hide the groups of all others from most clients.
    if (partition == nullptr || partition->damage().empty()) return wire::ErrorCode::coordinator_load_in_progress;
  }
  return wire::ErrorCode::none;
}

void handle_list_groups(World& world, const Context& context, const wire::ListGroupsRequest& request) {
  const auto collected = collect<wire::ListGroupsResponse>(world, context);
  collected->response.error_code = why_groups_are_missing(world.groups, world.controller, world.cluster, world.store);
  for (const group::Coordinator* coordinator : world.groups.coordinators()) {
    for (const group::Listed& each : coordinator->list()) {
      if (!passes(request.states_filter, each.state) || !passes(request.types_filter, each.type)) continue;
      collected->response.groups.push_back({each.group, each.protocol_type, each.state, each.type});
    }
  }
  for (const Partition* partition : world.groups.partitions()) {
    collected->expect();
    world.waits.when(*partition, partition->end(), [collected](CommitResult result) {
      if (result != CommitResult::committed) {
        collected->response.error_code = wire::ErrorCode::not_coordinator;
        collected->response.groups.clear();
      }
      collected->arrive();
    });
  }
  collected->arrive();
}

}  // namespace edgelog::broker
