// DeleteRecords (21), versions 0-2: moves a partition's start up to `offset` (-1: the last stable offset) and
// answers the start that then holds once a majority has it on disk. Below the start: nothing to do.
// Refuses per partition: 29, 3, 6, 17 (internal), 44 (only compacted, or the audit trail), 1 (beyond that offset), 56.
// After timeout_ms, but not before wait_min: 7, and the records may be deleted all the same.
#include "common/wire/delete_records.h"

#include <algorithm>
#include <utility>

#include "cloud-broker/server/audit_trail.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

namespace {

using wire::ErrorCode;

constexpr Duration wait_min = seconds(5);  // as for Produce: disks take their time

ErrorCode delete_one(World& world, const std::string& topic, const wire::DeleteRecordsRequest::Topic::Partition& wanted,
                     Offset& low_watermark) {
  if (world.controller.is_internal(topic)) return ErrorCode::invalid_topic;
  if (topic == audit::topic) return ErrorCode::policy_violation;
  Partition* partition = world.find(topic, wanted.partition_index);
  if (partition == nullptr) return absent(world, topic, wanted.partition_index);
  if (!partition->damage().empty()) return ErrorCode::kafka_storage_error;
  if (const ErrorCode error = check_leading(world, *partition); error != ErrorCode::none) return error;
  if (partition->settings().cleanup_compact && !partition->settings().cleanup_delete)
    return ErrorCode::policy_violation;
  const Offset to = wanted.offset.value() == -1 ? partition->last_stable() : wanted.offset;
  if (to.value() < 0 || to > partition->last_stable()) return ErrorCode::offset_out_of_range;
  if (to > partition->log_start() && !partition->delete_records(to)) return ErrorCode::offset_out_of_range;
  low_watermark = partition->log_start();
  return ErrorCode::none;
}

}  // namespace

void handle_delete_records(World& world, const Context& context, const wire::DeleteRecordsRequest& request) {
  const Duration timeout = std::max(wait_min, milliseconds(request.timeout_ms.value()));
  Deletions::Request held{context, {}, {}, context.at.now + timeout};
  held.context.frame = {};
  for (const auto& topic : request.topics) {
    auto& out = held.response.topics.emplace_back();
    out.name = topic.name;
    for (const auto& wanted : topic.partitions) {
      auto& answer = out.partitions.emplace_back();
      answer.partition_index = wanted.partition_index;
      answer.low_watermark = Offset{-1};
      answer.error_code = delete_one(world, topic.name, wanted, answer.low_watermark);
      if (answer.error_code != ErrorCode::none) continue;
      world.trail->note(
          context, "delete-records", topic.name,
          fmt::format("partition {}, before offset {}", wanted.partition_index.value(), answer.low_watermark.value()));
      held.awaited.push_back({world.find(topic.name, wanted.partition_index)->id(), answer.low_watermark,
                              held.response.topics.size() - 1, out.partitions.size() - 1});
    }
  }
  world.store.when_durable([&world, held = std::move(held)]() mutable { world.deletions.hold(std::move(held)); });
}

}  // namespace edgelog::broker
