// Fetch (1), versions 4-17. Always whole, without sessions (session id 0 in every answer, KIP-227 allows it).
// Answers at once when min_bytes are there, any partition has an error, or max_wait_ms is 0; else parks until
// data is committed or the time is over. Whole batches, in the order of the request (clients rotate it, so
// that no partition starves); the first partition that has data gives one whole batch whatever its size.
// Records that are only in the bucket are served once they are loaded; until then their partition is empty.
// Only gateways get agents' fences as they are stored (hidden_fences.h).
// A request for one partition whose rack selects sites (common/sites) may get only their batches.
// A client with a quota gets at most a second of its rate, and the time to wait; no topics if it is far over its quota.
// Refuses per partition: 29, 3 (by id 100), 74 and 75 (leader epoch), 1 (offset out of range), 56 (damaged,
// or the bucket has failed for 30 seconds);
// a diverging epoch is reported as such (KIP-595). 6 for a replica. Whole request: 70 for a session epoch
// above 0.
#include "common/wire/fetch.h"

#include <algorithm>

#include "cloud-broker/server/audit_trail.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/hidden_fences.h"
#include "cloud-broker/server/handlers/quota_shared.h"
#include "cloud-broker/server/handlers/shared.h"
#include "cloud-broker/server/tiering/tier_service.h"
#include "cloud-broker/sites/site_indexes.h"
#include "cloud-broker/tier/drivers/cold_reads.h"

namespace edgelog::broker {

namespace {

using wire::ErrorCode;
using wire::FetchRequest;
using wire::FetchResponse;
using Answer = FetchResponse::Topic::Partition;

constexpr Duration wait_max = seconds(300);
constexpr std::size_t watched_max = 1'000'000;    // partitions that parked requests name together
constexpr std::size_t room_min = 1 << 20;         // a response may have that much even when memory is short
constexpr std::size_t load_bytes_min = 16 << 10;  // what a partition counts for, which bounds the loads of a request

// What one attempt has gathered.
struct Gathered {
  FetchResponse response;
  std::vector<Buffer> buffers;  // in the order of the response's partitions
  std::size_t bytes = 0, left = 0;
  std::size_t filler_bytes = 0;        // not among `bytes`; see ConsumerRead
  bool urgent = false;                 // an error, a divergence, or history, which does not grow: answer now
  std::optional<ReadResult> selected;  // what the index of sites has found in the only partition
};

const Topic* find_topic(const World& world, const Context& context, const FetchRequest::Topic& topic) {
  return context.version >= 13 ? world.controller.find(topic.topic_id) : world.controller.find(topic.topic);
}

ErrorCode check(const World& world, const Context& context, const Topic* topic, const Partition* partition,
                std::int32_t replica, const FetchRequest::Topic::Partition& wanted) {
  if (topic == nullptr)
    return context.version >= 13 ? ErrorCode::unknown_topic_id : ErrorCode::unknown_topic_or_partition;
  if (partition == nullptr) return absent(world, topic->name, wanted.partition);
  if (replica >= 0) return ErrorCode::not_leader_or_follower;  // no other broker follows this one
  return check_leader_epoch(world, *partition, std::max(wanted.current_leader_epoch, LeaderEpoch{-1}));
}

// KIP-595: the client's last batch is not what this log has there.
bool diverges(const Partition& partition, const FetchRequest::Topic::Partition& wanted, Answer& answer) {
  if (wanted.last_fetched_epoch.value() < 0) return false;
  const EpochEnd here = partition.end_offset_for_epoch(wanted.last_fetched_epoch);
  if (here.epoch.value() < 0 || (here.epoch == wanted.last_fetched_epoch && here.end >= wanted.fetch_offset))
    return false;
  answer.diverging_epoch = {here.epoch, here.end};
  return true;
}

Offset readable_end(const Partition& partition, const FetchRequest& request) {
  return request.isolation_level == 1 ? partition.last_stable() : partition.committed();
}

bool is_in_bucket(const Partition& partition, Offset offset) {
  return partition.damage().empty() && offset >= partition.log_start() && offset < partition.local_start();
}

// From whichever tier has the records. The client skips those that were aborted.
tier::ColdRead read_records(World& world, Partition& partition, tier::ColdFetch fetch, bool committed_only,
                            std::optional<ReadResult> selected) {
  if (is_in_bucket(partition, fetch.from)) {
    tier::ColdRead cold = world.tier->cold_reads().read(partition, fetch);
    if (fetch.period.has_end()) return cold;  // It may have passed transaction markers.
    // The topic may have been compacted once, and have nothing left up to the records on this disk.
    if (!cold.found.batches.empty() || cold.found.next < partition.local_start()) return cold;
    fetch.from = partition.local_start();
  }
  tier::ColdRead read{
      selected ? std::move(*selected) : partition.read(fetch.from, fetch.bytes_max, fetch.at_least_one, fetch.limit),
      {}};
  if (!committed_only || read.found.error != 0) return read;
  auto aborted = partition.aborted(fetch.from, read.found.next);
  if (!aborted) return {{.error = code(ErrorCode::kafka_storage_error)}, {}};
  read.aborted = std::move(*aborted);
  return read;
}

ConsumerRead read_for_client(World& world, const Context& context, Partition& partition, const tier::ColdFetch& fetch,
                             bool committed_only, std::optional<ReadResult>& selected) {
  const auto read = [&](const tier::ColdFetch& part) {
    return read_records(world, partition, part, committed_only, std::exchange(selected, {}));
  };
  if (sees_fences(context.client_id)) return {read(fetch)};
  return read_without_fences(partition, fetch, context.version, read, world.compressor);
}

// A client that sees fences gets no control batch that would carry it past other periods.
sites::Period selected_period(const Context& context, const FetchRequest& request) {
  const bool names_one = request.topics.size() == 1 && request.topics[0].partitions.size() == 1;
  const auto selection = names_one ? sites::selection_in(request.rack_id) : std::nullopt;
  return selection && !sees_fences(context.client_id) ? selection->period : sites::Period{};
}

Answer fetch_one(World& world, const Context& context, const FetchRequest& request, const Topic* topic,
                 const FetchRequest::Topic::Partition& wanted, Gathered& gathered, Buffer& into) {
  Answer answer;
  answer.partition_index = wanted.partition;
  answer.high_watermark = Offset{-1};
  answer.records = Bytes{};
  Partition* partition = topic != nullptr ? world.find(*topic, wanted.partition) : nullptr;
  answer.error_code = check(world, context, topic, partition,
                            std::max(request.replica_id, request.replica_state.replica_id).value(), wanted);
  if (answer.error_code == ErrorCode::fenced_leader_epoch || answer.error_code == ErrorCode::not_leader_or_follower) {
    const Leader leader = world.cluster.leader({topic->id, wanted.partition});
    answer.current_leader = {leader.node, leader.epoch};
  }
  std::size_t uncounted = 0;
  if (answer.error_code == ErrorCode::none) {
    const bool committed_only = request.isolation_level == 1;
    const Offset limit = readable_end(*partition, request);
    const auto bytes_max = std::min(static_cast<std::size_t>(std::max(0, wanted.partition_max_bytes)), gathered.left);
    std::vector<Answer::Aborted> aborted;
    if (diverges(*partition, wanted, answer)) {
      gathered.urgent = true;
    } else if (world.cluster.leading(partition->id()) == Leading::yes) {
      // A leader that was just elected has nothing to show: the client may know more than it does.
      const tier::ColdFetch fetch{wanted.fetch_offset, limit, bytes_max, gathered.bytes == 0,
                                  selected_period(context, request)};
      auto [records, filler_bytes] =
          read_for_client(world, context, *partition, fetch, committed_only, gathered.selected);
      auto& [read, ranges] = records;
      answer.error_code = static_cast<ErrorCode>(read.error);
      into = std::move(read.batches);
      for (const AbortedRange& range : ranges) aborted.push_back({range.producer, range.first});
      if (!into.empty() && is_in_bucket(*partition, wanted.fetch_offset)) gathered.urgent = true;
      uncounted = filler_bytes;
    }
    if (answer.error_code == ErrorCode::none) {
      answer.high_watermark = partition->committed();
      answer.last_stable_offset = partition->last_stable();
      answer.log_start_offset = visible_start(*partition, context.client_id);
      if (committed_only) answer.aborted_transactions = std::move(aborted);
    }
  }
  if (answer.error_code != ErrorCode::none) {
    gathered.urgent = true;
    world.metrics.fetch_errors.add();
    return answer;
  }
  answer.records = Bytes(into);
  gathered.bytes += into.size() - uncounted;
  gathered.filler_bytes += uncounted;
  gathered.left -= std::min(gathered.left, into.size());
  return answer;
}

std::size_t fetch_response_bytes_max(World& world, const Context& context, const FetchRequest& request) {
  const std::size_t room = std::max(world.replies.room() / 2, room_min);
  const std::size_t bytes = std::min({static_cast<std::size_t>(std::max(0, request.max_bytes)),
                                      static_cast<std::size_t>(world.settings.fetch_bytes_max), room});
  const auto account = account_of(world, context, access::Traffic::fetch);
  return account ? std::min(bytes, world.throttles->fetch_bytes_max(*account)) : bytes;
}

Gathered gather(World& world, const Context& context, const FetchRequest& request,
                std::optional<ReadResult> selected = {}) {
  Gathered gathered;
  gathered.selected = std::move(selected);
  gathered.left = fetch_response_bytes_max(world, context, request);
  std::size_t count = 0;
  for (const auto& topic : request.topics) count += topic.partitions.size();
  gathered.buffers.resize(count);
  auto buffer = gathered.buffers.begin();
  for (const auto& asked : request.topics) {
    auto& topic = gathered.response.topics.emplace_back();
    topic.topic = asked.topic;
    topic.topic_id = asked.topic_id;
    const Topic* known = find_topic(world, context, asked);
    const std::size_t bytes_before = gathered.bytes + gathered.filler_bytes;  // A filler can hold records too.
    for (const auto& wanted : asked.partitions) {
      topic.partitions.push_back(fetch_one(world, context, request, known, wanted, gathered, *buffer++));
    }
    if (gathered.bytes + gathered.filler_bytes > bytes_before) world.trail->note_read(context, *known);
  }
  return gathered;
}

void send(World& world, const Context& context, Gathered gathered) {
  world.metrics.fetched_bytes.add(gathered.bytes);
  if (const auto account = account_of(world, context, access::Traffic::fetch))
    gathered.response.throttle_time_ms =
        world.throttles->charge(*account, context.connection, gathered.bytes + gathered.filler_bytes);
  world.replies.send(context, gathered.response, std::move(gathered.buffers));
}

std::size_t named(const FetchRequest& request) {
  std::size_t count = request.topics.size() + request.forgotten.size();
  constexpr std::size_t name_bytes = 64;  // a longer name counts for more
  for (const auto& topic : request.topics) count += topic.partitions.size() + topic.topic.size() / name_bytes;
  for (const auto& topic : request.forgotten) count += topic.partitions.size() + topic.topic.size() / name_bytes;
  return count;
}

void park(World& world, const Context& context, const FetchRequest& request, std::size_t have) {
  std::vector<const Partition*> watched;
  for (const auto& topic : request.topics) {
    const Topic* known = find_topic(world, context, topic);
    for (const auto& each : topic.partitions) {
      if (const Partition* partition = known != nullptr ? world.find(*known, each.partition) : nullptr)
        watched.push_back(partition);
    }
  }
  Context kept = context;
  kept.frame = {};
  const auto held = std::make_shared<const FetchRequest>(request);
  const Duration wait = std::min(milliseconds(request.max_wait_ms.value()), wait_max);
  const std::int64_t missing = std::max<std::int64_t>(1, request.min_bytes - static_cast<std::int64_t>(have));
  world.fetches.park(
      context.connection, std::move(watched), missing, context.at.now + wait, [&world, kept, held](bool last) {
        Gathered again = gather(world, kept, *held);
        if (!last && !again.urgent && again.bytes < static_cast<std::size_t>(std::max(1, held->min_bytes)))
          return false;
        send(world, kept, std::move(again));
        return true;
      });
}

// True: some of the records are not in memory. The request is answered when they are, whatever its min_bytes.
bool answer_after_loading(World& world, const Context& context, const FetchRequest& request) {
  struct Loading {
    std::size_t partitions = 0;
    Context context;
    FetchRequest request;
  };
  const auto loading = std::make_shared<Loading>();
  const std::function<void()> loaded = [&world, loading] {
    if (--loading->partitions == 0) send(world, loading->context, gather(world, loading->context, loading->request));
  };
  std::int64_t left = std::clamp<std::int64_t>(request.max_bytes, 1, world.settings.fetch_bytes_max);
  for (const auto& topic : request.topics) {
    const Topic* const known = find_topic(world, context, topic);
    for (const auto& each : topic.partitions) {
      Partition* const partition = known != nullptr ? world.find(*known, each.partition) : nullptr;
      if (left <= 0 || partition == nullptr || each.fetch_offset >= readable_end(*partition, request) ||
          check(world, context, known, partition, -1, each) != ErrorCode::none)
        continue;
      const auto bytes = static_cast<std::size_t>(std::clamp<std::int64_t>(each.partition_max_bytes, 1, left));
      if (partition->load(each.fetch_offset, bytes, loaded)) ++loading->partitions;
      left -= static_cast<std::int64_t>(std::max(load_bytes_min, std::min(bytes, partition->size_bytes())));
    }
  }
  if (loading->partitions == 0) return false;
  loading->context = context;
  loading->context.frame = {};
  loading->request = request;
  return true;
}

// False: the request selects no sites, or the index cannot serve it. Where the sites have nothing, the control batch
// that carries a client past a fence carries it past the others' batches.
bool answer_for_sites(World& world, const Context& context, const FetchRequest& request, int loads = 0) {
  constexpr int loads_max = 6;  // of the index and of the batches
  auto selection = sites::selection_in(request.rack_id);
  if (!selection || request.topics.size() != 1 || request.topics[0].partitions.size() != 1 ||
      sees_fences(context.client_id))
    return false;
  const auto& wanted = request.topics[0].partitions[0];
  const Topic* const topic = find_topic(world, context, request.topics[0]);
  Partition* const partition = topic != nullptr ? world.find(*topic, wanted.partition) : nullptr;
  if (partition == nullptr || check(world, context, topic, partition, -1, wanted) != ErrorCode::none) return false;
  selection->end = std::min(selection->end, readable_end(*partition, request));
  Context kept = context;
  kept.frame = {};
  const std::function<void()> again = [&world, kept, held = std::make_shared<const FetchRequest>(request), loads] {
    if (!answer_for_sites(world, kept, *held, loads + 1) && !answer_after_loading(world, kept, *held))
      send(world, kept, gather(world, kept, *held));
  };
  const std::size_t bytes_max = std::min(static_cast<std::size_t>(std::max(0, wanted.partition_max_bytes)),
                                         fetch_response_bytes_max(world, context, request));
  auto selected = world.site_indexes->read(*partition, *selection, wanted.fetch_offset, bytes_max,
                                           loads < loads_max ? again : nullptr);
  if (!selected.found) return selected.waits;
  send(world, context, gather(world, context, request, std::move(selected.found)));
  return true;
}

}  // namespace

void handle_fetch(World& world, const Context& context, const wire::FetchRequest& request) {
  // Epoch 0 asks for a new session and -1 for none: both are whole requests, whatever session was before.
  if (request.session_epoch > 0) {
    FetchResponse response;
    response.error_code = ErrorCode::fetch_session_id_not_found;
    return world.replies.send(context, response);
  }
  const auto account = account_of(world, context, access::Traffic::fetch);
  if (account && world.throttles->turns_away(*account, context.connection)) return send(world, context, {});
  if (answer_for_sites(world, context, request) || answer_after_loading(world, context, request)) return;
  Gathered gathered = gather(world, context, request);
  const bool enough = gathered.bytes >= static_cast<std::size_t>(std::max(0, request.min_bytes));
  // What waits is kept, so it is bounded: by requests, and by what they name.
  const bool crowded = world.fetches.waiting() >= static_cast<std::size_t>(world.settings.fetch_waiting_max) ||
                       world.fetches.watched() + named(request) > watched_max;
  if (enough || gathered.urgent || request.max_wait_ms.value() <= 0 || crowded || request.topics.empty()) {
    return send(world, context, std::move(gathered));
  }
  park(world, context, request, gathered.bytes);
}

}  // namespace edgelog::broker
