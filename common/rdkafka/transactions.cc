#include "common/rdkafka/transactions.h"

#include <fmt/format.h>

#include <cstring>

#include "common/rdkafka/remedy.h"

namespace edgelog::rdkafka {
namespace {

constexpr int transaction_call_ms = 5'000, transaction_tries = 12, abort_ms = 1'000, group_offsets_ms = 10'000;

PartitionList list_with_metadata(const GroupOffsets& offsets) {
  PartitionList list(rd_kafka_topic_partition_list_new(static_cast<int>(offsets.size())));
  for (const auto& [place, stored] : offsets) {
    rd_kafka_topic_partition_t* item =
        rd_kafka_topic_partition_list_add(list.get(), place.topic.c_str(), place.partition);
    item->offset = stored.offset;
    item->metadata_size = stored.metadata.size();
    item->metadata = rd_kafka_mem_malloc(nullptr, item->metadata_size + 1);  // the list frees it
    std::memcpy(item->metadata, stored.metadata.c_str(), item->metadata_size + 1);
  }
  return list;
}

Status check_partitions(std::string_view what, rd_kafka_resp_err_t error, const rd_kafka_topic_partition_list_t* list) {
  for (int i = 0; !error && list != nullptr && i < list->cnt; ++i) error = list->elems[i].err;
  if (error) return Error{Code::io, fmt::format("{}: {}", what, error_text(error))};
  return Ok{};
}

Code transaction_code(const rd_kafka_error_t* error) {
  const rd_kafka_resp_err_t code = rd_kafka_error_code(error);
  if (code == RD_KAFKA_RESP_ERR__FENCED || code == RD_KAFKA_RESP_ERR_PRODUCER_FENCED) return Code::locked;
  // Older versions of our broker answer with the error code of an ACL; only the text tells the two apart.
  const bool none = std::strstr(rd_kafka_error_string(error), "This broker has no transactions") != nullptr;
  return none || code == RD_KAFKA_RESP_ERR__UNSUPPORTED_FEATURE ? Code::unsupported : Code::io;
}

}  // namespace

Result<GroupOffsets> read_offsets(KafkaReader& reader, const std::vector<Place>& places) {
  const PartitionList list(rd_kafka_topic_partition_list_new(static_cast<int>(places.size())));
  for (const Place& place : places) rd_kafka_topic_partition_list_add(list.get(), place.topic.c_str(), place.partition);
  // An error, such as that for a pending transaction (KIP-447), must not pass for "no offset".
  TRY(check_partitions("read committed offsets", rd_kafka_committed(reader.handle(), list.get(), group_offsets_ms),
                       list.get()));
  GroupOffsets offsets;
  for (int i = 0; i < list->cnt; ++i) {
    const auto& item = list->elems[i];
    const std::string_view metadata(static_cast<const char*>(item.metadata), item.metadata_size);
    if (item.offset >= 0) offsets[{item.topic, item.partition}] = {item.offset, std::string(metadata)};
  }
  return offsets;
}

// A synchronous rd_kafka_commit() has no time limit.
Status write_offsets(KafkaReader& reader, const GroupOffsets& offsets) {
  const PartitionList list = list_with_metadata(offsets);
  const Owned<rd_kafka_queue_t> queue(rd_kafka_queue_new(reader.handle()));
  TRY(check_partitions("commit offsets",
                       rd_kafka_commit_queue(reader.handle(), list.get(), queue.get(), nullptr, nullptr), nullptr));
  const Owned<rd_kafka_event_t> answer(rd_kafka_queue_poll(queue.get(), group_offsets_ms));
  if (!answer) return Error{Code::timeout, "commit offsets: no answer from the group's coordinator"};
  return check_partitions("commit offsets", rd_kafka_event_error(answer.get()),
                          rd_kafka_event_topic_partition_list(answer.get()));
}

template <class Call>
Status Transactions::retry(std::string_view what, Call call) {
  for (int tries = 1;; ++tries) {
    const Owned<rd_kafka_error_t> error(call());
    if (!error) return Ok{};
    if (!rd_kafka_error_is_retriable(error.get()) || tries == transaction_tries || stop_)
      return Error{transaction_code(error.get()),
                   fmt::format("{}: {}", what, with_remedy(rd_kafka_error_string(error.get())))};
  }
}

Transactions::~Transactions() {
  if (open_) const Owned<rd_kafka_error_t> ignored(rd_kafka_abort_transaction(producer_, abort_ms));
}

Status Transactions::init() {
  return retry("initialise transactions", [&] { return rd_kafka_init_transactions(producer_, transaction_call_ms); });
}

Status Transactions::begin() {
  if (!open_) TRY(retry("begin a transaction", [&] { return rd_kafka_begin_transaction(producer_); }));
  open_ = true;
  return Ok{};
}

Status Transactions::commit(const std::string& group, const GroupOffsets& offsets) {
  TRY(begin());
  const PartitionList list = list_with_metadata(offsets);
  const std::unique_ptr<rd_kafka_consumer_group_metadata_t, decltype(&rd_kafka_consumer_group_metadata_destroy)>
      metadata(rd_kafka_consumer_group_metadata_new(group.c_str()), rd_kafka_consumer_group_metadata_destroy);
  TRY(retry("add offsets to the transaction", [&] {
    return rd_kafka_send_offsets_to_transaction(producer_, list.get(), metadata.get(), transaction_call_ms);
  }));
  TRY(retry("commit the transaction", [&] { return rd_kafka_commit_transaction(producer_, transaction_call_ms); }));
  open_ = false;
  return Ok{};
}

}  // namespace edgelog::rdkafka
