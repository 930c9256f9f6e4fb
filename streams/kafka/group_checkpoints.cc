#include "streams/kafka/group_checkpoints.h"

#include <algorithm>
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
    auto checkpoint = TAKE(read_lowered(item.offset, {static_cast<const char*>(item.metadata), item.metadata_size}));
    checkpoints.emplace_back(Place{item.topic, item.partition}, std::move(checkpoint));
  }
  return checkpoints;
}

// librdkafka 2.0 to 2.8 uses freed memory if it times such a request out and reaches the coordinator afterwards. So the
// request gets the longest timeout that librdkafka allows, and the caller destroys the client after Code::timeout.
Result<GroupCheckpoints> read_group(rd_kafka_t* client, const std::string& group, int wait_ms) {
  constexpr int longest_timeout_ms = 3'600'000;
  std::array<char, 256> ignored{};
  const rdkafka::Owned<rd_kafka_queue_t> queue(rd_kafka_queue_new(client));
  const rdkafka::Owned<rd_kafka_AdminOptions_t> options(rd_kafka_AdminOptions_new(client, RD_KAFKA_ADMIN_OP_ANY));
  rd_kafka_AdminOptions_set_request_timeout(options.get(), longest_timeout_ms, ignored.data(), ignored.size());
  rd_kafka_ListConsumerGroupOffsets_t* request = rd_kafka_ListConsumerGroupOffsets_new(group.c_str(), nullptr);
  rd_kafka_ListConsumerGroupOffsets(client, &request, 1, options.get(), queue.get());
  rd_kafka_ListConsumerGroupOffsets_destroy(request);
  const rdkafka::Owned<rd_kafka_event_t> answer(rd_kafka_queue_poll(queue.get(), wait_ms));
  if (!answer) return Error{Code::timeout, "no answer from the group's coordinator"};
  return checkpoints_in(answer.get());
}

}  // namespace

Result<Checkpoint> read_lowered(std::int64_t offset, std::string_view metadata) {
  auto checkpoint = read_checkpoint(metadata.empty() ? offset : INT64_MAX, metadata);
  if (!checkpoint) return checkpoint;
  for (std::int64_t* const each :
       {&checkpoint->offset, &checkpoint->origin, &checkpoint->from, &checkpoint->closed_at, &checkpoint->edited,
        &checkpoint->late_from, &checkpoint->imports_from, &checkpoint->past_from})
    *each = std::min(*each, offset);
  for (Timeline::Stretch& stretch : checkpoint->timeline.stretches) stretch.end = std::min(stretch.end, offset);
  return checkpoint;
}

Status GroupReader::connect() {
  if (!client_) {
    auto opened = TAKE(KafkaReader::open_alone(settings_));
    client_ = std::move(opened);
  }
  std::vector<Record> none;
  client_->poll(100, 1, Duration{}, none);  // Reports of lost connections would pile up otherwise.
  return Ok{};
}

// librdkafka asks the brokers that it knows, and waits for those that are down. Their groups move to the others.
Result<std::vector<std::string>> GroupReader::queries() {
  constexpr int wait_ms = 3'000;
  TRY(connect());
  const rd_kafka_metadata_t* metadata = nullptr;
  auto error = rd_kafka_metadata(client_->handle(), 0, nullptr, &metadata, wait_ms);
  const rdkafka::Owned<const rd_kafka_metadata_t> brokers(metadata);
  const rd_kafka_group_list* list = nullptr;
  if (!error) error = rd_kafka_list_groups(client_->handle(), nullptr, &list, wait_ms);
  std::vector<std::string> names;
  const std::string prefix = offsets_group("");
  const bool is_answered = list != nullptr;
  running_.clear();
  for (int i = 0; is_answered && i < list->group_cnt; ++i) {
    const std::string_view group = list->groups[i].group;
    if (group.starts_with(prefix)) names.emplace_back(group.substr(prefix.size()));
    if (group.starts_with(members_prefix) && (list->groups[i].member_cnt > 0 || list->groups[i].err))
      running_.emplace(group.substr(members_prefix.size()));
  }
  if (is_answered) rd_kafka_group_list_destroy(list);
  if (error) client_.reset();
  if (!is_answered) return Error{Code::io, std::string("list the groups: ") + rd_kafka_err2str(error)};
  return names;
}

Result<GroupCheckpoints> GroupReader::read_once(const std::string& group) {
  TRY(connect());
  auto checkpoints = read_group(client_->handle(), group, settings_.request_ms);
  if (!checkpoints && (checkpoints.error().code == Code::io || checkpoints.error().code == Code::timeout))
    client_.reset();
  return checkpoints;
}

// A timeout is not retried, since the caller has waited long enough.
Result<GroupCheckpoints> GroupReader::read(const std::string& group) {
  auto checkpoints = read_once(group);
  if (checkpoints || checkpoints.error().code != Code::io) return checkpoints;
  return read_once(group);
}

}  // namespace edgelog::streams
