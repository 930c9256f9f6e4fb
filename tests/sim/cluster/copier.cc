#include "tests/sim/cluster/copier.h"

#include "common/wire/all.h"
#include "tests/sim/cluster/sending_site.h"

namespace edgelog::sim::cluster {

template <class Response, class Request>
bool Copier::ask(const Request& request, wire::Version version, const std::function<void(const Response&)>& take) {
  return installation_.insist<Response>(request, version, [&take](const Response& response) {
    if constexpr (requires { response.error_code; })
      if (response.error_code != wire::ErrorCode::none) return false;
    if constexpr (requires { response.topics; })
      if (response.topics.at(0).partitions.at(0).error_code != wire::ErrorCode::none) return false;
    if (take) take(response);
    return true;
  });
}

bool Copier::start() {
  wire::CreateTopicsRequest create;
  create.topics.push_back({topic, 1, -1, {}, {{"retention.ms", "-1"}}});
  const auto exists = [](const wire::CreateTopicsResponse& response) {
    const wire::ErrorCode error = response.topics.at(0).error_code;
    return error == wire::ErrorCode::none || error == wire::ErrorCode::topic_already_exists;
  };
  if (!installation_.insist<wire::CreateTopicsResponse>(create, 7, exists)) return false;
  wire::FindCoordinatorRequest find;
  find.key = group;
  for (find.key_type = 0; find.key_type < 2; ++find.key_type)
    if (!ask<wire::FindCoordinatorResponse>(find, 3)) return false;
  wire::OffsetFetchRequest fetch;
  fetch.group_id = group;
  fetch.require_stable = true;
  fetch.topics.emplace().push_back({SendingSite::topic, {PartitionIndex{0}}});
  return ask<wire::InitProducerIdResponse>(wire::InitProducerIdRequest{group, wire::Millis{600'000}}, 4,
                                           [this](const auto& response) {
                                             producer_ = response.producer_id;
                                             epoch_ = response.producer_epoch;
                                           }) &&
         ask<wire::OffsetFetchResponse>(fetch, 7, [this](const auto& response) {
           offset_ = response.topics.at(0).partitions.at(0).committed_offset;
         });
}

bool Copier::copy(const std::map<Offset, std::int64_t>& events) {
  if (events.lower_bound(offset_) == events.end()) return true;
  const wire::AddPartitionsToTxnRequest add{group, producer_, epoch_, {{topic, {PartitionIndex{0}}}}};
  if (!ask<wire::AddPartitionsToTxnResponse>(add, 3)) return false;
  std::int32_t sequence = 0;
  for (auto event = events.lower_bound(offset_); event != events.end(); ++event) {
    const Buffer batch = numbered_batch(event->second, {.producer_id = producer_,
                                                        .producer_epoch = epoch_,
                                                        .base_sequence = Sequence{sequence++},
                                                        .transactional = true});
    wire::ProduceRequest write;
    write.transactional_id = group;
    write.topics.push_back({topic, {{PartitionIndex{0}, Bytes(batch)}}});
    if (!ask<wire::ProduceResponse>(write, 9)) return false;
  }
  wire::TxnOffsetCommitRequest commit{group, group, producer_, epoch_, -1, {}, {}, {}};
  commit.topics.push_back({SendingSite::topic, {{PartitionIndex{0}, events.rbegin()->first + 1, LeaderEpoch{-1}, ""}}});
  return ask<wire::AddOffsetsToTxnResponse>(wire::AddOffsetsToTxnRequest{group, producer_, epoch_, group}, 3) &&
         ask<wire::TxnOffsetCommitResponse>(commit, 3) &&
         ask<wire::EndTxnResponse>(wire::EndTxnRequest{group, producer_, epoch_, true}, 3);
}

std::optional<EventNumbers> Copier::run() {
  const auto events = installation_.read(SendingSite::topic);
  if (!events || !start() || !copy(*events)) return std::nullopt;
  const auto copied = installation_.read(topic);
  if (!copied) return std::nullopt;
  EventNumbers lacking;
  for (const auto& [offset, number] : *events) lacking.insert(number);
  for (const auto& [offset, number] : *copied) lacking.erase(number);
  return lacking;
}

bool Copier::seek_to_start() {
  wire::OffsetCommitRequest request;
  request.group_id = group;
  request.topics.emplace_back().name = SendingSite::topic;
  request.topics.back().partitions.emplace_back().committed_offset = Offset{0};
  return ask<wire::OffsetCommitResponse>(request, 7);
}

}  // namespace edgelog::sim::cluster
