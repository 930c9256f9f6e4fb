// ListOffsets (2), versions 1-10. Timestamps: -1 the committed end (read_committed: the last stable offset),
// -2 the log's start (hidden_fences.h), -3 the record with the largest timestamp, -4 the first record on the leader's
// disk, -5 the last one in the bucket, else the first record not older, looked for inside of compressed batches too;
// none is offset -1 and no error. The request waits for what a search needs from the bucket, and gets 56 if that takes
// too long. Our own two timestamps (common/wire/backup.h) give the leader epoch, and where the log went back to since
// an epoch. Refuses per partition: 29, 3, 6, 74, 75, 78 (a leader that was just elected), 56, 35 (a mark that the
// request's version does not have), and 42, once, for one that is named twice.
#include "common/wire/list_offsets.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "cloud-broker/partition/leaps.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/hidden_fences.h"
#include "cloud-broker/server/handlers/shared.h"
#include "cloud-broker/server/tiering/tier_service.h"
#include "cloud-broker/tier/drivers/cold_reads.h"
#include "common/wire/backup.h"

namespace edgelog::broker {

namespace {

using wire::ErrorCode;
using OffsetAnswer = wire::ListOffsetsResponse::Topic::Partition;

enum Mark : std::int64_t {
  latest = -1,
  earliest = -2,
  largest_timestamp = -3,
  earliest_local = -4,
  latest_tiered = -5
};

// The first version that knows a mark; 11 is one that we do not offer.
wire::Version known_since(std::int64_t mark) {
  switch (mark) {
    case Mark::latest:
    case Mark::earliest: return 0;
    case Mark::largest_timestamp: return 7;
    case Mark::earliest_local: return 8;
    case Mark::latest_tiered: return 9;
    default: return mark < 0 ? 11 : 0;
  }
}

constexpr Duration search_wait_max = seconds(20);  // clients give up after 30

// The partitions whose searches wait for the bucket.
using Searching = std::vector<const Partition*>;

// In the bucket first, which has the older records. Nothing: not yet.
std::optional<TimedOffset> search(World& world, Partition& partition, std::int64_t timestamp, Offset limit) {
  if (partition.local_start() == partition.log_start())
    return timestamp >= 0 ? partition.offset_for_time(timestamp, limit) : partition.max_timestamp(limit);
  tier::ColdReads& bucket = world.tier->cold_reads();
  if (timestamp < 0) {
    const auto cold = bucket.max_timestamp(partition, limit);
    if (!cold || cold->error != 0) return cold;
    const TimedOffset local = partition.max_timestamp(limit);
    if (local.error != 0 || cold->timestamp < std::max<std::int64_t>(local.timestamp, 0)) return local;
    timestamp = cold->timestamp;
  }
  const auto cold = bucket.offset_for_time(partition, timestamp, limit);
  if (!cold || cold->error != 0 || cold->offset.value() >= 0) return cold;
  return partition.offset_for_time(timestamp, limit);
}

void look_up(World& world, Partition& partition, std::int64_t timestamp, Offset limit, OffsetAnswer& answer,
             Searching& searching) {
  if (timestamp == Mark::latest) {
    answer.offset = limit;
    answer.leader_epoch = partition.leader_epoch();
  } else if (timestamp == Mark::earliest || timestamp == Mark::earliest_local) {
    answer.offset = timestamp == Mark::earliest ? partition.log_start() : partition.local_start();
    const LeaderEpoch epoch = partition.epoch_at(answer.offset);
    answer.leader_epoch = epoch.value() >= 0 ? epoch : partition.leader_epoch();
  } else if (timestamp == Mark::latest_tiered) {
    const Tier* const tier = world.tier->history(partition.id());
    if (tier == nullptr || tier->empty() || tier->end <= partition.log_start()) return;
    answer.offset = tier->end + -1;
    answer.leader_epoch = partition.epoch_at(answer.offset);
  } else if (timestamp == Mark::largest_timestamp || timestamp >= 0) {
    const auto outcome = search(world, partition, timestamp, limit);
    if (!outcome) searching.push_back(&partition);
    const TimedOffset found = outcome.value_or(TimedOffset{.error = code(ErrorCode::kafka_storage_error)});
    answer.error_code = static_cast<ErrorCode>(found.error);
    answer.offset = found.offset;
    answer.timestamp = found.timestamp;
    answer.leader_epoch = found.epoch;
  }
}

bool asks_about_restores(std::int64_t timestamp) {
  return timestamp >= wire::present_leader_epoch && timestamp < wire::went_back_since_epoch + epochs_end;
}

// An undelete brings back only what was uploaded, and begins an epoch at that end.
std::optional<Offset> undeleted_since(const World& world, const Partition& partition, LeaderEpoch known) {
  const Topic* const topic = world.controller.find(partition.id().topic);
  const std::vector<Uuid> ids = topic != nullptr ? previous_ids(topic->config) : std::vector<Uuid>();
  const auto end = ids.empty() ? std::nullopt : undeleted_end(topic->config, ids.back(), partition.id().index);
  const auto is_later = [&](const disklog::EpochStart& each) { return each.start == *end && each.epoch > known; };
  return end && std::ranges::any_of(partition.epochs(), is_later) ? end : std::nullopt;
}

Offset restore_fact(const World& world, const Partition& partition, std::int64_t timestamp) {
  if (timestamp == wire::present_leader_epoch) return Offset{partition.position().epoch.value()};
  const LeaderEpoch known{static_cast<std::int32_t>(timestamp - wire::went_back_since_epoch)};
  const auto restored = went_back_to(partition.epochs(), known, world.settings.controller.nodes.empty());
  const auto undeleted = undeleted_since(world, partition, known);
  return undeleted ? std::min(*undeleted, restored.value_or(*undeleted)) : restored.value_or(Offset{-1});
}

OffsetAnswer answer_one(World& world, const Context& context, const std::string& topic,
                        const wire::ListOffsetsRequest::Topic::Partition& wanted, std::int8_t isolation,
                        Searching& searching) {
  OffsetAnswer answer;
  answer.partition_index = wanted.partition_index;
  Partition* partition = world.find(topic, wanted.partition_index);
  if (context.version < known_since(wanted.timestamp)) {
    answer.error_code = ErrorCode::unsupported_version;
  } else if (partition == nullptr) {
    answer.error_code = absent(world, topic, wanted.partition_index);
  } else if (!partition->damage().empty()) {
    answer.error_code = ErrorCode::kafka_storage_error;
  } else {
    answer.error_code = check_leader_epoch(world, *partition, wanted.current_leader_epoch);
    if (answer.error_code != ErrorCode::none) return answer;
    const Offset limit = isolation == 1 ? partition->last_stable() : partition->committed();
    if (asks_about_restores(wanted.timestamp))
      answer.offset = restore_fact(world, *partition, wanted.timestamp);
    else
      look_up(world, *partition, wanted.timestamp, limit, answer, searching);
    if (wanted.timestamp == Mark::earliest) answer.offset = visible_start(*partition, context.client_id);
  }
  return answer;
}

wire::ListOffsetsResponse answer_all(World& world, const Context& context, const wire::ListOffsetsRequest& request,
                                     Searching& searching) {
  wire::ListOffsetsResponse response;
  std::map<std::string_view, std::size_t> numbers;  // of names, so that long ones are compared once a topic
  for (const auto& topic : request.topics) numbers.emplace(topic.name, numbers.size());
  std::set<std::pair<std::size_t, PartitionIndex>> seen, twice, told;
  for (const auto& topic : request.topics) {
    const std::size_t number = numbers.at(topic.name);
    for (const auto& each : topic.partitions) {
      if (!seen.insert({number, each.partition_index}).second) twice.insert({number, each.partition_index});
    }
  }
  for (const auto& topic : request.topics) {
    auto& out = response.topics.emplace_back();
    out.name = topic.name;
    const std::size_t number = numbers.at(topic.name);
    for (const auto& each : topic.partitions) {
      const std::pair key(number, each.partition_index);
      if (twice.contains(key)) {
        if (!told.insert(key).second) continue;
        out.partitions.emplace_back().partition_index = each.partition_index;
        out.partitions.back().error_code = ErrorCode::invalid_request;
      } else {
        out.partitions.push_back(answer_one(world, context, topic.name, each, request.isolation_level, searching));
      }
    }
  }
  return response;
}

}  // namespace

void handle_list_offsets(World& world, const Context& context, const wire::ListOffsetsRequest& request) {
  Searching searching;
  wire::ListOffsetsResponse response = answer_all(world, context, request, searching);
  if (searching.empty() || world.fetches.waiting() >= static_cast<std::size_t>(world.settings.fetch_waiting_max))
    return world.replies.send(context, response);
  Context kept = context;
  kept.frame = {};
  const auto attempt = [&world, kept, held = std::make_shared<const wire::ListOffsetsRequest>(request)](bool last) {
    Searching still;
    wire::ListOffsetsResponse again = answer_all(world, kept, *held, still);
    if (!still.empty() && !last) return false;
    world.replies.send(kept, again);
    return true;
  };
  // From version 10 on, the client says how long it waits for the bucket (KIP-1075).
  const Duration asked = milliseconds(request.timeout_ms.value());
  const Duration wait = asked > Duration{0} ? std::min(asked, search_wait_max) : search_wait_max;
  world.fetches.park(context.connection, std::move(searching), INT64_MAX, context.at.now + wait, attempt);
}

}  // namespace edgelog::broker
