#pragma once
// What the handlers of the group APIs have in common.
#include <string>

#include "cloud-broker/server/world.h"
#include "common/wire/errors.h"

namespace edgelog::broker {

inline group::Who who(std::string member_id, std::optional<std::string> instance_id, std::int32_t generation) {
  return {std::move(member_id), std::move(instance_id), generation};
}

inline group::Reader reader_of(const Caller& caller) {
  return {caller.principal, std::string(caller.address()), caller.superuser};
}

// Before anything else of a member's request.
inline wire::ErrorCode check_group(const std::string& group) {
  return group.empty() ? wire::ErrorCode::invalid_group_id : wire::ErrorCode::none;
}

// Only a single broker can tell this from the absence of `__consumer_offsets`. In a cluster, one that has just started
// may not know the topic yet, and its refusal() sends the client to look for the coordinator.
inline bool has_no_groups(const World& world) {
  return !world.groups.ready() && world.settings.controller.nodes.empty();
}

inline Context without_frame(const Context& context) {
  Context kept = context;
  kept.frame = {};
  return kept;
}

}  // namespace edgelog::broker
