// OffsetFetch (9), versions 1-9; several groups from 8. Topics null: all that the group committed. What was
// never committed is offset -1 without an error, for unknown groups and partitions too. An answer waits until
// what it shows is durable. With require_stable, an offset that an open transaction may change gets 88.
// Refuses: 30, 16 (no coordinator here: "no offset" would make the consumer start over), 15 for what would make the
// answer too large, 14 while an offset may be that of a deleted topic of the same name, 25 and 113 for a member
// of the consumer protocol that is unknown or names another epoch; per partition 29.
#include "common/wire/offset_fetch.h"

#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/group_shared.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

namespace {

using wire::ErrorCode;
using wire::OffsetFetchRequest;
using wire::OffsetFetchResponse;
using OutTopic = OffsetFetchResponse::Group::Topic;
using OutPartition = OutTopic::Partition;

OutPartition answer_one(PartitionIndex index, const group::CommittedOffset* committed) {
  OutPartition out;
  out.partition_index = index;
  out.committed_offset = committed != nullptr ? committed->offset : Offset{-1};
  if (committed != nullptr) out.committed_leader_epoch = committed->leader_epoch;
  out.metadata = committed != nullptr ? committed->metadata : std::string();
  return out;
}

// What the response may still take.
struct Room {
  std::size_t partitions = response_partitions_max, bytes = response_bytes_max;

  // False: too much, now and for whatever comes after.
  bool take(const group::CommittedOffset* committed) {
    const std::size_t more = committed != nullptr ? committed->metadata.size() : 0;
    if (partitions == 0 || more > bytes) {
      partitions = 0;
      return false;
    }
    --partitions;
    bytes -= more;
    return true;
  }
};

// Version 1 has errors of partitions only, and takes what it is not told of for never committed: there all partitions
// that the answer names carry the error.
void refuse(OffsetFetchResponse::Group& group, ErrorCode error, wire::Version version) {
  group.error_code = error;
  if (version >= 2) group.topics.clear();
  for (auto& topic : group.topics) {
    for (auto& each : topic.partitions) {
      each = answer_one(each.partition_index, nullptr);
      each.error_code = group.error_code;
    }
  }
}

// False: there is no room for all of it.
bool add_all(const group::Offsets* committed, Room& room, std::vector<OutTopic>& topics) {
  if (committed == nullptr) return true;
  for (const auto& [key, offset] : *committed) {
    if (topics.empty() || topics.back().name != key.first) topics.emplace_back().name = key.first;
    if (!room.take(&offset)) return false;
    topics.back().partitions.push_back(answer_one(key.second, &offset));
  }
  return true;
}

bool add_wanted(const OffsetFetchRequest::Group& wanted, const group::Coordinator* coordinator, Room& room,
                std::vector<OutTopic>& topics) {
  for (const auto& topic : *wanted.topics) {
    auto& to = topics.emplace_back();
    to.name = topic.name;
    for (const PartitionIndex index : topic.partition_indexes) {
      const bool known = coordinator != nullptr;
      const auto* committed = known ? coordinator->committed(wanted.group_id, topic.name, index) : nullptr;
      if (!room.take(committed)) return false;
      to.partitions.push_back(answer_one(index, committed));
    }
  }
  return true;
}

OffsetFetchResponse::Group answer_group(const Context& context, const OffsetFetchRequest::Group& wanted,
                                        const group::Coordinator* coordinator, Room& room) {
  OffsetFetchResponse::Group out;
  out.group_id = wanted.group_id;
  const auto* committed = coordinator != nullptr ? coordinator->committed(wanted.group_id) : nullptr;
  const bool whole =
      wanted.topics ? add_wanted(wanted, coordinator, room, out.topics) : add_all(committed, room, out.topics);
  // Asked for with less it can be told.
  if (!whole) refuse(out, ErrorCode::coordinator_not_available, context.version);
  return out;
}

void hide_unstable(const group::Coordinator& coordinator, wire::OffsetFetchResponse::Group& group) {
  for (auto& topic : group.topics) {
    for (auto& each : topic.partitions) {
      if (each.error_code != ErrorCode::none ||
          !coordinator.pending({group.group_id, topic.name, each.partition_index}))
        continue;
      each = answer_one(each.partition_index, nullptr);
      each.error_code = ErrorCode::unstable_offset_commit;
    }
  }
}

bool shows_offset_in_doubt(GroupService& groups, const group::Coordinator& coordinator,
                           const wire::OffsetFetchResponse::Group& group) {
  for (const auto& topic : group.topics) {
    for (const auto& each : topic.partitions) {
      const auto* const offset = coordinator.committed(group.group_id, topic.name, each.partition_index);
      if (offset != nullptr && groups.in_doubt({group.group_id, topic.name, each.partition_index}, *offset))
        return true;
    }
  }
  return false;
}

// Before 8 there is one group, and its shape is its own.
std::vector<OffsetFetchRequest::Group> wanted_groups(const OffsetFetchRequest& request, wire::Version version) {
  if (version >= 8) return request.groups;
  OffsetFetchRequest::Group only;
  only.group_id = request.group_id;
  if (request.topics) {
    only.topics.emplace();
    for (const auto& topic : *request.topics) only.topics->push_back({topic.name, topic.partition_indexes});
  }
  return {std::move(only)};
}

void flatten(OffsetFetchResponse& response) {
  OffsetFetchResponse::Group only = std::move(response.groups.front());
  response.groups.clear();
  response.error_code = only.error_code;
  for (auto& topic : only.topics) {
    auto& out = response.topics.emplace_back();
    out.name = std::move(topic.name);
    for (auto& each : topic.partitions) {
      out.partitions.push_back({each.partition_index, each.committed_offset, each.committed_leader_epoch,
                                std::move(each.metadata), each.error_code});
    }
  }
}

}  // namespace

void handle_offset_fetch(World& world, const Context& context, const wire::OffsetFetchRequest& request) {
  const auto collected = collect<OffsetFetchResponse>(world, context);
  const std::vector<OffsetFetchRequest::Group> wanted = wanted_groups(request, context.version);
  Room room;
  collected->response.groups.resize(wanted.size());
  if (context.version < 8) collected->finish = flatten;
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    OffsetFetchResponse::Group& out = collected->response.groups[i];
    const auto look = [&](const group::Coordinator* coordinator) {
      out = answer_group(collected->context(), wanted[i], coordinator, room);
      if (coordinator == nullptr) return;
      const ErrorCode stranger = coordinator->check_fetch(out.group_id, wanted[i].member_id, wanted[i].member_epoch);
      if (stranger != ErrorCode::none) refuse(out, stranger, context.version);
      if (shows_offset_in_doubt(world.groups, *coordinator, out))
        refuse(out, ErrorCode::coordinator_load_in_progress, context.version);
      if (request.require_stable) hide_unstable(*coordinator, out);
    };
    if (const ErrorCode refusal = world.groups.refusal(wanted[i].group_id); refusal != ErrorCode::none) {
      look(nullptr);
      if (out.error_code == ErrorCode::none) refuse(out, refusal, context.version);
      continue;
    }
    collected->expect();
    world.groups.read(
        wanted[i].group_id, [&](const group::Coordinator& coordinator) { look(&coordinator); },
        [collected, i](ErrorCode error) {
          if (error != ErrorCode::none) refuse(collected->response.groups[i], error, collected->context().version);
          collected->arrive();
        });
  }
  collected->arrive();
}

}  // namespace edgelog::broker
