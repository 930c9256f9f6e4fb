#include "streams/kafka/group_checkpoints.h"

#include <array>

namespace edgelog::streams {
namespace {

Result<GroupCheckpoints> checkpoints_in(rd_kafka_event_t* event) {
  if (rd_kafka_event_error(event) == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED) return GroupCheckpoints();
  if (const auto error = rd_kafka_event_error(event))
    return Error{error == RD_KAFKA_RESP_ERR__TIMED_OUT ? Code::timeout : Code::io, rd_kafka_event_error_string(event)};
  std::size_t count = 0;
  const auto* const* groups =
      rd_kafka_ListConsumerGroupOffsets_result_groups(rd_kafka_event_ListConsumerGroupOffsets_result(event), &count);
  if (count == 0) return Error{Code::io, "the answer names no group"};
  if (const rd_kafka_error_t* error = rd_kafka_group_result_error(groups[0]))
    return Error{Code::io, rd_kafka_error_string(error)};
  GroupCheckpoints checkpoints;
  const auto* const list = rd_kafka_group_result_partitions(groups[0]);
  for (int i = 0; list != nullptr && i < list->cnt; ++i) {
    const auto& item = list->elems[i];
    if (item.err) return Error{Code::io, rd_kafka_err2str(item.err)};
    if (item.offset < 0) continue;
    auto checkpoint = read_checkpoint(item.offset, {static_cast<const char*>(item.metadata), item.metadata_size});
    if (!checkpoint) return checkpoint.error();
    checkpoints.emplace_back(Place{item.topic, item.partition}, std::move(*checkpoint));
  }
  return checkpoints;
}

Result<GroupCheckpoints> read_group(rd_kafka_t* client, const std::string& group, int wait_ms) {
  std::array<char, 256> ignored{};
  const rdkafka::Owned<rd_kafka_queue_t> queue(rd_kafka_queue_new(client));
  const rdkafka::Owned<rd_kafka_AdminOptions_t> options(rd_kafka_AdminOptions_new(client, RD_KAFKA_ADMIN_OP_ANY));
  rd_kafka_AdminOptions_set_request_timeout(options.get(), wait_ms, ignored.data(), ignored.size());
  rd_kafka_ListConsumerGroupOffsets_t* request = rd_kafka_ListConsumerGroupOffsets_new(group.c_str(), nullptr);
  rd_kafka_ListConsumerGroupOffsets(client, &request, 1, options.get(), queue.get());
  rd_kafka_ListConsumerGroupOffsets_destroy(request);
  const rdkafka::Owned<rd_kafka_event_t> answer(rd_kafka_queue_poll(queue.get(), wait_ms + 5'000));
  if (!answer) return Error{Code::timeout, "no answer from the group's coordinator"};
  return checkpoints_in(answer.get());
}

}  // namespace

Result<GroupCheckpoints> GroupReader::read(const std::string& group) {
  std::vector<Record> none;
  if (own_) own_->poll(100, 1, Duration{}, none);  // Reports of lost connections would pile up otherwise.
  auto checkpoints = read_group((own_ ? *own_ : borrowed_).handle(), group, settings_.request_ms);
  if (checkpoints || (checkpoints.error().code != Code::io && checkpoints.error().code != Code::timeout))
    return checkpoints;
  auto fresh = KafkaReader::open_alone(settings_);
  if (!fresh) return checkpoints;
  own_ = std::move(*fresh);
  if (checkpoints.error().code == Code::timeout) return checkpoints;  // The caller has waited long enough.
  return read_group(own_->handle(), group, settings_.request_ms);
}

}  // namespace edgelog::streams
