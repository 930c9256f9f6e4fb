#include "ops/kafka/tail_fetch.h"

#include <algorithm>

#include "common/client/aborted_transactions.h"
#include "common/record/check.h"
#include "common/uplink/imported.h"
#include "common/wire/fetch.h"

namespace edgelog::ops {
namespace {

// Further behind, each reader is faster by the broker's index of sites.
constexpr std::int64_t tail_lag_max = 20'000;

wire::FetchRequest tail_request(NodeId leader, const std::vector<TopicPlace>& places, Duration wait) {
  wire::FetchRequest request;
  request.isolation_level = static_cast<std::int8_t>(Reader::Isolation::committed);
  request.min_bytes = 1;
  request.max_bytes = 4 << 20;
  request.max_wait_ms = wire::Millis{static_cast<std::int32_t>(to_millis(wait))};
  for (const TopicPlace& place : places) {
    auto& topic = request.topics.emplace_back();
    topic.topic = place.topic;
    topic.topic_id = place.id;
    for (std::size_t i = 0; i < place.offsets.size(); ++i) {
      if (place.leaders[i] != leader) continue;
      auto& wanted = topic.partitions.emplace_back();
      wanted.partition = PartitionIndex{static_cast<std::int32_t>(i)};
      wanted.current_leader_epoch = place.offsets[i].epoch;
      wanted.fetch_offset = Offset{place.offsets[i].offset};
      wanted.partition_max_bytes = 1 << 20;
    }
  }
  return request;
}

bool brings_nothing(const wire::FetchResponse& response) {
  const auto is_empty = [](const wire::FetchResponse::Topic::Partition& fetched) {
    return fetched.error_code == wire::ErrorCode::none && fetched.records.value_or(Bytes{}).empty();
  };
  return std::ranges::all_of(response.topics,
                             [&](const auto& topic) { return std::ranges::all_of(topic.partitions, is_empty); });
}

Status add_tail_batch(TailStep& step, Bytes bytes, const record::BatchHeader& header) {
  TailBatch batch{.next = header.next_offset().value(),
                  .sites = {},
                  .bytes = Buffer(bytes.begin(), bytes.end()),
                  .is_import = uplink::is_import_producer_id(header.producer_id)};
  // It only notes the sites. Each reader of the tail leaves out what was taken back.
  TRY(Reader::unpack("", bytes, {PartitionIndex{0}, step.next, batch.next}, TakenBack(),
                     [&batch](const EventView& event) {
                       batch.sites.insert(site_hash(event.key()));
                       return true;
                     }));
  if (!batch.sites.empty()) step.batches.push_back(std::make_shared<const TailBatch>(std::move(batch)));
  return Ok{};
}

// Whatever is wrong here, a Reader will meet it too, and knows what to do or to say.
std::optional<TailStep> tail_step_of(const wire::FetchResponse::Topic::Partition& fetched, std::int64_t from) {
  if (fetched.error_code != wire::ErrorCode::none) return std::nullopt;
  TailStep step{fetched.log_start_offset.value(), from};
  client::AbortedTransactions aborted(fetched);
  Bytes rest = fetched.records.value_or(Bytes{});
  while (const auto batch = record::next_batch(rest)) {
    const auto header = record::parse_header(*batch);
    if (!header || header->magic != record::magic_v2 || header->crc != record::compute_crc(*batch)) return std::nullopt;
    if (!aborted.hides(*header) && !add_tail_batch(step, *batch, *header)) return std::nullopt;
    step.next = std::max(step.next, header->next_offset().value());
  }
  const std::int64_t lag = fetched.last_stable_offset.value() - step.next;
  if (lag > tail_lag_max || (lag > 0 && step.next == from)) return std::nullopt;
  return step;
}

}  // namespace

bool TopicPlace::is_in_same_log(const TopicPlace& other) const {
  return id == other.id && leaders == other.leaders &&
         std::ranges::equal(offsets, other.offsets, {}, &EpochOffset::epoch, &EpochOffset::epoch);
}

Result<TopicPlace> end_of_topic(Cluster& cluster, const std::string& topic) {
  auto ends = TAKE(ends_with_epochs(cluster, topic));
  const auto known = TAKE(cluster.topic(topic));
  TopicPlace end{topic, known.id, std::move(ends), {}};
  for (const Partition& partition : known.partitions) end.leaders.push_back(partition.leader);
  return end;
}

Result<std::vector<TailSteps>> fetch_tails(Cluster& cluster, NodeId leader, const std::vector<TopicPlace>& places,
                                           Duration wait) {
  const Instant began = io::boottime_now();
  const auto response = TAKE(cluster.ask<wire::FetchResponse>(leader, tail_request(leader, places, wait)));
  TRY(check(response.error_code, "the topics of followers"));
  // A crowded broker answers at once.
  if (const Duration left = began + wait - io::boottime_now(); left > Duration{0} && brings_nothing(response))
    cluster.pause(left);
  std::vector<TailSteps> steps(places.size());
  for (const auto& topic : response.topics) {
    // Before version 13, a response names its topics instead.
    const auto place = topic.topic.empty() ? std::ranges::find(places, topic.topic_id, &TopicPlace::id)
                                           : std::ranges::find(places, topic.topic, &TopicPlace::topic);
    if (place == places.end()) continue;
    for (const auto& fetched : topic.partitions)
      if (const auto i = static_cast<std::size_t>(fetched.partition_index.value());
          i < place->leaders.size() && place->leaders[i] == leader)
        steps[static_cast<std::size_t>(place - places.begin())][i] = tail_step_of(fetched, place->offsets[i].offset);
  }
  return steps;
}

}  // namespace edgelog::ops
