#include "ops/kafka/writer.h"

#include <fmt/core.h>

#include "common/config/quantity.h"
#include "common/wire/init_producer_id.h"
#include "common/wire/produce.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {

// A user who may write need not be allowed to read the settings.
Writer::Writer(Cluster& cluster, std::string topic) : cluster_(cluster), topic_(std::move(topic)) {
  const auto settings = topic_settings(cluster_, topic_);
  if (const TopicSetting* limit = settings ? find_named(*settings, "max.message.bytes") : nullptr)
    if (const auto bytes = config::parse_integer(limit->value)) batch_bytes_max_ = static_cast<std::size_t>(*bytes);
}

Status Writer::add(PartitionIndex partition, std::optional<Bytes> key, std::optional<Bytes> value,
                   std::span<const record::HeaderView> headers) {
  return add_at(io::wall_now().value(), partition, key, value, headers);
}

Status Writer::add_at(std::int64_t time_ms, PartitionIndex partition, std::optional<Bytes> key,
                      std::optional<Bytes> value, std::span<const record::HeaderView> headers) {
  const std::size_t pending_bytes_max =
      std::min<std::size_t>(256 << 10, batch_bytes_max_ / 2);  // leaves room for framing
  const std::size_t bytes = record::BatchBuilder::record_bytes(key, value, headers);
  if (pending_bytes_ + bytes > pending_bytes_max) TRY(flush());
  if (bytes > batch_bytes_max_)
    return Error{Code::full,
                 fmt::format("{} bytes are more than max.message.bytes={}, which `edgelog topic set` can raise", bytes,
                             batch_bytes_max_)};
  pending_[partition].batch.append(time_ms, key, value, headers);
  pending_bytes_ += bytes;
  return Ok{};
}

Status Writer::flush() {
  for (auto& entry : pending_)
    if (!entry.second.batch.empty()) TRY(cluster_.retrying([&] { return send(entry.first, entry.second); }));
  pending_bytes_ = 0;
  return Ok{};
}

Status Writer::get_producer_id() {
  const auto response =
      TAKE(cluster_.ask<wire::InitProducerIdResponse>(Cluster::any_node, wire::InitProducerIdRequest{}));
  TRY(check(response.error_code, "get a producer id"));
  producer_.producer_id = response.producer_id;
  producer_.producer_epoch = std::max(producer_.producer_epoch, response.producer_epoch);
  return Ok{};
}

Status Writer::send(PartitionIndex partition, Pending& pending) {
  if (producer_.producer_id == no_producer) TRY(get_producer_id());
  producer_.base_sequence = pending.sequence;
  const Buffer batch = pending.batch.finish(producer_, compressor_);
  wire::ProduceRequest request;
  request.timeout_ms = cluster_.timeout_ms();
  request.topics.push_back({topic_, {{partition, Bytes(batch)}}});
  const auto response = TAKE(cluster_.ask<wire::ProduceResponse>(cluster_.leader(topic_, partition), request));
  if (response.topics.empty() || response.topics[0].partitions.empty())
    return Error{Code::corrupt, "the broker sent an empty response to Produce"};
  const auto& result = response.topics[0].partitions[0];
  TRY(check(result.error_code, "topic " + topic_, result.error_message));
  const std::int32_t count = pending.batch.count();
  stored_ = {stored_.events + count, partition, result.base_offset + (count - 1)};
  pending.sequence = pending.sequence + count;
  pending.batch.reset();
  return Ok{};
}

}  // namespace edgelog::ops
