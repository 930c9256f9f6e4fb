#include "tests/sim/cluster/sending_site.h"

#include "common/wire/create_topics.h"
#include "common/wire/produce.h"

namespace edgelog::sim::cluster {

void SendingSite::send_to(Installation& installation) {
  callers_.push_back(std::make_unique<Caller>(events_, installation.net(), random_, "edgelog-gateway"));
  brokers_ = installation.net().size();
  asked_ = 0;
  if (callers_.size() == 1) go_on(milliseconds(1));
}

void SendingSite::go_on(Duration pause) {
  events_.after(pause, [this] { send(); });
}

void SendingSite::send() {
  const Buffer batch = numbered_batch(
      next_, {.producer_id = producer_, .producer_epoch = ProducerEpoch{0}, .base_sequence = Sequence{sequence_}});
  wire::ProduceRequest request;
  request.topics.push_back({topic, {{PartitionIndex{0}, Bytes(batch)}}});
  callers_.back()->call<wire::ProduceResponse>(asked_, request, 10, seconds(2), [this](const auto* response) {
    using wire::ErrorCode;
    const ErrorCode error =
        response != nullptr ? response->topics.at(0).partitions.at(0).error_code : ErrorCode::network_exception;
    if (error == ErrorCode::none) {
      ++next_;
      ++sequence_;
      return go_on(milliseconds(random_.between(500, 4'000)));
    }
    if (error == ErrorCode::unknown_topic_or_partition) return create_topic();
    if (error == ErrorCode::out_of_order_sequence_number || error == ErrorCode::unknown_producer_id) {
      producer_ = ProducerId{producer_.value() + 1};  // The log has lost earlier batches, so it lacks this one too.
      sequence_ = 0;
    }
    asked_ = (asked_ + 1) % brokers_;
    go_on(milliseconds(200));
  });
}

void SendingSite::create_topic() {
  wire::CreateTopicsRequest request;
  request.topics.push_back({topic, 1, -1, {}, {{"remote.storage.enable", "true"}, {"retention.ms", "-1"}}});
  callers_.back()->call<wire::CreateTopicsResponse>(asked_, request, 7, seconds(2),
                                                    [this](const auto*) { go_on(milliseconds(200)); });
}

}  // namespace edgelog::sim::cluster
