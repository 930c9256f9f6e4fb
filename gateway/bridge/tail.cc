#include "gateway/bridge/tail.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "common/client/aborted_transactions.h"
#include "common/record/check.h"
#include "common/refill/resume.h"
#include "common/wire/offset_for_leader_epoch.h"
#include "gateway/core/errors.h"

namespace edgelog::gateway {
namespace {

constexpr Duration tail_failure_pause = milliseconds(500), tail_timeout = seconds(15);
constexpr wire::Millis tail_wait{500};  // below the time after which the client takes a broker for silent
constexpr std::int32_t tail_fetch_bytes = 512 << 10;
constexpr std::size_t tail_plain_bytes_max = 16 << 20;
constexpr wire::Version last_fetch_with_names = 12;

PartitionIndex index_of(std::size_t partition) { return PartitionIndex{static_cast<std::int32_t>(partition)}; }

const wire::FetchResponse::Topic::Partition* part_for(const wire::FetchResponse& response,
                                                      const client::TopicPartitionName& name) {
  for (const auto& topic : response.topics)
    for (const auto& partition : topic.partitions)
      if (topic.topic == name.topic && partition.partition_index == name.partition) return &partition;
  return nullptr;
}

}  // namespace

void Tail::follow(const std::string& topic, const fleet::LogPlace& from) {
  topics_.erase(topic);
  const auto known = client_.metadata().topics().find(topic);
  if (known == client_.metadata().topics().end() || known->second.partitions.empty()) return;
  Followed& followed = topics_[topic] = {known->second.id, ++turns_};
  for (const client::PartitionState& partition : known->second.partitions)
    followed.partitions.push_back({partition.leader_epoch, from.in(followed.id, followed.partitions.size())});
}

void Tail::hold(const std::string& topic, bool held) {
  if (const auto found = topics_.find(topic); found != topics_.end()) found->second.held = held;
}

bool Tail::is_current(const std::string& name, const Followed& topic) const {
  const auto known = client_.metadata().topics().find(name);
  return known != client_.metadata().topics().end() && known->second.id == topic.id &&
         std::ranges::equal(known->second.partitions, topic.partitions, {}, &client::PartitionState::leader_epoch,
                            &Partition::epoch);
}

bool Tail::follows(const std::string& topic) const {
  const auto found = topics_.find(topic);
  return found != topics_.end() && is_current(topic, found->second);
}

std::optional<Instant> Tail::read_until(const std::string& topic) const {
  if (!follows(topic)) return std::nullopt;
  return std::ranges::min(topics_.at(topic).partitions, {}, &Partition::read_until).read_until;
}

fleet::LogPlace Tail::place(const std::string& topic) const {
  fleet::LogPlace next{topics_.at(topic).id};
  for (const Partition& partition : topics_.at(topic).partitions)
    next.partitions.push_back({partition.epoch, partition.next});
  return next;
}

bool Tail::has_missed_records(const std::string& topic) const { return follows(topic) && topics_.at(topic).missed; }

bool Tail::is_denied(const std::string& topic) const { return follows(topic) && topics_.at(topic).denied; }

NodeId Tail::leader_of(const std::string& topic, std::size_t partition) const {
  const client::PartitionState* const state = client_.metadata().find(topic, index_of(partition));
  return state ? state->leader : NodeId{-1};
}

Tail::Followed* Tail::find(const std::string& topic, std::uint64_t turn) {
  const auto found = topics_.find(topic);
  return found != topics_.end() && found->second.turn == turn && is_current(topic, found->second) ? &found->second
                                                                                                  : nullptr;
}

Instant Tail::deadline() const {
  Instant at = never;
  for (const auto& [name, topic] : topics_)
    for (std::size_t i = 0; i < topic.partitions.size() && !topic.held; ++i)
      if (topic.partitions[i].next.value() < 0 || !fetching_.contains(leader_of(name, i)))
        at = std::min(at, topic.partitions[i].due);
  return at;
}

void Tail::tick() {
  std::erase_if(topics_, [this](const auto& topic) { return !is_current(topic.first, topic.second); });
  std::map<NodeId, Turns> by_leader;
  for (auto& [name, topic] : topics_)
    for (std::size_t i = 0; i < topic.partitions.size() && !topic.held; ++i) {
      Partition& partition = topic.partitions[i];
      const NodeId leader = leader_of(name, i);
      if (partition.due > timer_.now()) continue;
      if (!client_.metadata().brokers().contains(leader)) {
        partition.due = timer_.now() + tail_failure_pause;
        client_.refresh_metadata();
      } else if (partition.next.value() < 0) {
        partition.due = never;
        locate({name, index_of(i)}, topic.turn, leader);
      } else if (!fetching_.contains(leader)) {
        partition.due = never;
        by_leader[leader][{name, index_of(i)}] = topic.turn;
      }
    }
  for (const auto& [leader, asked] : by_leader) fetch(leader, asked);
}

// What lies beyond the end of the position's epoch was written later, whatever its offset is (KIP-320).
void Tail::locate(const client::TopicPartitionName& name, std::uint64_t turn, NodeId leader) {
  const Partition& partition = topics_.at(name.topic).partitions.at(static_cast<std::size_t>(name.partition.value()));
  const fleet::LogPosition from = partition.from;
  if (from.offset == Offset{0}) return begin_at(name, turn, Offset{-1});
  wire::OffsetForLeaderEpochRequest request;
  request.replica_id = NodeId{-1};
  request.topics.push_back({name.topic, {{name.partition, partition.epoch, from.epoch}}});
  client_.ask<wire::OffsetForLeaderEpochResponse>(
      leader, client::Way::control, std::move(request), tail_timeout,
      [this, name, turn](wire::ErrorCode error, wire::OffsetForLeaderEpochResponse& response) {
        Followed* const topic = find(name.topic, turn);
        if (!topic) return events_.changed();
        if (error != wire::ErrorCode::none || response.topics.empty() || response.topics[0].partitions.empty())
          return locate_later(*topic, name.partition, error);
        const auto& answer = response.topics[0].partitions[0];
        if (answer.error_code != wire::ErrorCode::none) return locate_later(*topic, name.partition, answer.error_code);
        begin_at(name, turn, std::max(answer.end_offset, Offset{0}));
      });
}

void Tail::begin_at(const client::TopicPartitionName& name, std::uint64_t turn, Offset fork) {
  client_.list_offsets(
      {name}, client::earliest_offset, [this, name, turn, fork](const client::Client::Offsets& starts) {
        Followed* const topic = find(name.topic, turn);
        if (!topic) return events_.changed();
        const client::OffsetResult& start = starts.at(name);
        if (start.error != wire::ErrorCode::none || start.offset.value() < 0)
          return locate_later(*topic, name.partition, start.error);
        Partition& partition = topic->partitions.at(static_cast<std::size_t>(name.partition.value()));
        const auto at =
            refill::resume({partition.from.offset.value()}, {.first = start.offset.value(), .fork = fork.value()});
        topic->missed = topic->missed || at.missing > 0;
        partition.next = Offset{at.next};
        partition.due = timer_.now();
        events_.changed();
      });
}

void Tail::locate_later(Followed& topic, PartitionIndex partition, wire::ErrorCode error) {
  topic.denied = gateway::is_denied(error);
  topic.partitions.at(static_cast<std::size_t>(partition.value())).due = timer_.now() + tail_failure_pause;
  if (!topic.denied) client_.refresh_metadata();
  events_.changed();
}

void Tail::fetch(NodeId leader, const Turns& asked) {
  wire::FetchRequest request;
  request.isolation_level = 1;
  request.max_wait_ms = tail_wait;
  request.min_bytes = 1;
  for (const auto& [name, turn] : asked) {
    const Partition& partition = topics_.at(name.topic).partitions.at(static_cast<std::size_t>(name.partition.value()));
    if (request.topics.empty() || request.topics.back().topic != name.topic)
      request.topics.emplace_back().topic = name.topic;
    auto& wanted = request.topics.back().partitions.emplace_back();
    wanted.partition = name.partition;
    wanted.current_leader_epoch = partition.epoch;
    wanted.fetch_offset = partition.next;
    wanted.partition_max_bytes = tail_fetch_bytes;
    if (!partition.read_until) request.max_wait_ms = wire::Millis{0};  // Others wait for it to reach the end.
  }
  fetching_.insert(leader);
  client_.ask<wire::FetchResponse>(
      leader, client::Way::tail, std::move(request), tail_timeout,
      [this, leader, asked, began = timer_.now()](wire::ErrorCode error, wire::FetchResponse& response) {
        fetching_.erase(leader);
        take_response(asked, began, error == wire::ErrorCode::none ? response.error_code : error, response);
        events_.changed();
      },
      last_fetch_with_names);
}

void Tail::take_response(const Turns& asked, Instant began, wire::ErrorCode error,
                         const wire::FetchResponse& response) {
  for (const auto& [name, turn] : asked) {
    Followed* const topic = find(name.topic, turn);
    if (!topic) continue;
    Partition& partition = topic->partitions.at(static_cast<std::size_t>(name.partition.value()));
    const Fetched* const fetched = error == wire::ErrorCode::none ? part_for(response, name) : nullptr;
    partition.due = timer_.now() + tail_failure_pause;
    if (fetched) topic->denied = gateway::is_denied(fetched->error_code);
    if (fetched && fetched->error_code == wire::ErrorCode::offset_out_of_range) {
      topics_.erase(name.topic);
    } else if (fetched && fetched->error_code == wire::ErrorCode::none) {
      const Offset before = partition.next;
      take_records(name.topic, partition, *fetched);
      if (partition.next >= fetched->last_stable_offset) partition.read_until = began;
      if (partition.next > before || partition.read_until == began) partition.due = timer_.now();
    } else if (!topic->denied) {
      client_.refresh_metadata();
    }
  }
}

// A batch that cannot be opened is skipped, since it must not hold up all later records.
void Tail::take_records(const std::string& topic, Partition& partition, const Fetched& fetched) {
  client::AbortedTransactions aborted(fetched);
  Bytes rest = fetched.records.value_or(Bytes{});
  while (const auto batch = record::next_batch(rest)) {
    const auto header = record::parse_header(*batch);
    if (!header || record::compute_crc(*batch) != header->crc) return;
    const Offset from = std::exchange(partition.next, std::max(partition.next, header->next_offset()));
    if (aborted.hides(*header)) continue;
    auto records = record::open_records(*batch, *header, scratch_, tail_plain_bytes_max);
    if (!records)
      LOG(warning, "topic {}: skipping the batch at offset {}: {}", topic, header->base_offset.value(),
          records.error().what);
    for (record::RecordView one; records && records->next(one);) {
      const Offset offset = header->base_offset + one.offset_delta;
      const WallMillis time{header->has(record::attribute::log_append_time)
                                ? header->max_timestamp
                                : header->base_timestamp + one.timestamp_delta};
      if (offset >= from) events_.record({topic, *header, one, offset, time});
    }
  }
}

}  // namespace edgelog::gateway
