#include "lake/reader/batches.h"

#include <fmt/format.h>

#include "common/record/check.h"
#include "common/wire/fetch.h"

namespace edgelog::ops {
namespace {

Status check_fetched(wire::ErrorCode code, const LogPlace& place) {
  Status status = check(code, fmt::format("{} {}:{}", place.topic, place.partition.value(), place.offset));
  if (code == wire::ErrorCode::offset_out_of_range) return Error{Code::not_found, status.error().what};
  if (code == wire::ErrorCode::topic_authorization_failed) return Error{Code::denied, status.error().what};
  return status;
}

Result<Batches> batches_in(const wire::FetchResponse::Topic::Partition& answer, const LogPlace& place) {
  TRY(check_fetched(answer.error_code, place));
  Batches batches{{}, answer.high_watermark.value()};
  Bytes rest = answer.records.value_or(Bytes{});
  while (const auto bytes = record::next_batch(rest)) {
    const auto header = record::parse_header(*bytes);
    if (!header || header->magic != record::magic_v2 || header->crc != record::compute_crc(*bytes))
      return Error{Code::corrupt, place.topic + ": a batch has a wrong checksum, or a format before Kafka 0.11"};
    batches.all.push_back({*header, *bytes});
  }
  return batches;
}

std::int64_t timestamp_of(const record::BatchHeader& header, const record::RecordView& one) {
  if (header.has(record::attribute::log_append_time)) return header.max_timestamp;
  return header.base_timestamp + one.timestamp_delta;
}

}  // namespace

Status Batches::visit_records(const Visit& visit) const {
  record::Scratch scratch;
  for (const auto& [header, bytes] : all) {
    auto records = TAKE(record::open_records(bytes, header, scratch, record::Limits{}.plain_bytes_max));
    for (record::RecordView one; records.next(one);)
      visit(header.base_offset.value() + one.offset_delta, timestamp_of(header, one), one);
  }
  return Ok{};
}

Result<Batches> fetch_batches(Cluster& cluster, const LogPlace& place, std::int32_t bytes_max, Duration wait) {
  constexpr wire::Version last_with_names = 12;
  wire::FetchRequest request;
  request.topics.emplace_back().topic = place.topic;
  auto& wanted = request.topics[0].partitions.emplace_back();
  wanted.partition = place.partition;
  wanted.fetch_offset = Offset{place.offset};
  wanted.partition_max_bytes = bytes_max;
  request.min_bytes = 1;
  request.max_wait_ms = wire::Millis{static_cast<std::int32_t>(to_millis(wait))};
  const NodeId leader = place.leader.value_or(cluster.leader(place.topic, place.partition));
  const auto response = TAKE(cluster.ask<wire::FetchResponse>(leader, request, last_with_names));
  TRY(check(response.error_code, place.topic));
  if (response.topics.empty() || response.topics[0].partitions.empty())
    return Error{Code::timeout, place.topic + ": the broker throttles this client"};
  return batches_in(response.topics[0].partitions[0], place);
}

}  // namespace edgelog::ops
