#include "cli/kafka/reader.h"

#include <fmt/core.h>

#include <set>

#include "cli/kafka/topics.h"
#include "common/record/check.h"
#include "common/uplink/names.h"
#include "common/wire/fetch.h"

namespace edgelog::cli {
namespace {

using Fetched = wire::FetchResponse::Topic::Partition;

Result<Fetched> fetch(Cluster& cluster, const std::string& topic, const Range& range, std::int64_t bytes_max,
                      Reader::Isolation isolation) {
  constexpr wire::Version last_with_names = 12;
  constexpr std::int64_t event_bytes_guess = 1024;
  wire::FetchRequest request;
  request.isolation_level = static_cast<std::int8_t>(isolation);
  request.topics.emplace_back().topic = topic;
  auto& wanted = request.topics[0].partitions.emplace_back();
  wanted.partition = range.partition;
  wanted.fetch_offset = Offset{range.from};
  wanted.partition_max_bytes = static_cast<std::int32_t>(std::min(bytes_max, range.size() * event_bytes_guess));
  auto response = cluster.ask<wire::FetchResponse>(cluster.leader(topic, range.partition), request, last_with_names);
  if (!response) return response.error();
  TRY(check(response->error_code, topic));
  if (response->topics.empty() || response->topics[0].partitions.empty())
    return Error{Code::timeout, topic + ": the broker throttles this client; `edgelog quota list` shows the quotas"};
  return std::move(response->topics[0].partitions[0]);
}

// No records, although the partition is readable to the end of the range.
bool seems_compacted(const Fetched& fetched, const Range& range) {
  return fetched.error_code == wire::ErrorCode::none && fetched.records.value_or(Bytes{}).empty() &&
         fetched.last_stable_offset.value() >= range.to;
}

// A transaction is aborted from its first offset to its producer's next marker (KIP-98).
class AbortedTransactions {
 public:
  explicit AbortedTransactions(const Fetched& fetched) {
    if (!fetched.aborted_transactions) return;
    for (const auto& aborted : *fetched.aborted_transactions) ahead_[aborted.first_offset] = aborted.producer_id;
  }

  // Called for each batch in order.
  bool hides(const record::BatchHeader& batch) {
    for (; !ahead_.empty() && ahead_.begin()->first <= batch.last_offset(); ahead_.erase(ahead_.begin()))
      open_.insert(ahead_.begin()->second);
    if (batch.control()) open_.erase(batch.producer_id);
    return batch.control() || (batch.transactional() && open_.contains(batch.producer_id));
  }

 private:
  std::map<Offset, ProducerId> ahead_;
  std::set<ProducerId> open_;
};

}  // namespace

Status Reader::read_some(const std::string& topic, Range& range, const Visit& visit, std::int64_t bytes_max) {
  auto fetched = fetch(cluster_, topic, range, bytes_max, isolation_);
  if (fetched && seems_compacted(*fetched, range)) {
    // A leader that was just elected answers the same way. It refuses ListOffsets until it serves its records.
    TRY(offsets_at(cluster_, topic, at_end));
    fetched = fetch(cluster_, topic, range, bytes_max, isolation_);
  }
  if (!fetched) return fetched.error();
  if (fetched->error_code == wire::ErrorCode::offset_out_of_range) return skip_deleted(topic, range);
  const auto place = [&] { return fmt::format("{} {}:{}", topic, range.partition.value(), range.from); };
  TRY(check(fetched->error_code, place()));

  const std::int64_t began = range.from;
  AbortedTransactions aborted(*fetched);
  Bytes rest = fetched->records.value_or(Bytes{});
  for (auto batch = record::next_batch(rest); batch && range.size() > 0; batch = record::next_batch(rest)) {
    const auto header = record::parse_header(*batch);
    if (!header || header->magic != record::magic_v2 || header->crc != record::compute_crc(*batch))
      return Error{Code::corrupt, place() + ": the batch has a wrong checksum, or a format before Kafka 0.11"};
    const auto& shows = cluster_.options().shows;
    const bool hidden = aborted.hides(*header) || (shows && !shows(topic, header->producer_id));
    const Result<bool> more = hidden ? true : read_batch(*batch, *header, range, visit);
    if (!more) return Error{Code::corrupt, place() + ": " + more.error().what};
    if (!*more) return Ok{};
    range.from = std::clamp(header->next_offset().value(), range.from, range.to);
  }
  if (range.from > began) return Ok{};
  if (!seems_compacted(*fetched, range)) return Error{Code::timeout, place() + ": not readable yet"};
  range.from = range.to;  // compaction has left nothing here
  return Ok{};
}

// Retention may overtake a reader.
Status Reader::skip_deleted(const std::string& topic, Range& range) {
  const auto starts = offsets_at(cluster_, topic, at_start);
  if (!starts) return starts.error();
  const auto at = static_cast<std::size_t>(range.partition.value());
  if (at >= starts->size() || (*starts)[at] <= range.from)
    return Error{Code::io, fmt::format("{} {}:{} is beyond the end: the topic was replaced", topic, at, range.from)};
  range.from = std::min((*starts)[at], range.to);
  return Ok{};
}

Result<bool> Reader::read_batch(Bytes batch, const record::BatchHeader& header, Range& range, const Visit& visit) {
  auto records = record::open_records(batch, header, scratch_, record::Limits{}.plain_bytes_max);
  if (!records) return records.error();
  const bool append_time = header.has(record::attribute::log_append_time);
  for (EventView event{range.partition}; records->next(event.record);) {
    event.offset = header.base_offset.value() + event.record.offset_delta;
    if (event.offset >= range.to) return true;
    // A copy of a topic has another producer, but the first record of each batch keeps its header.
    event.from_agent = event.from_agent || is_agent_producer_id(header.producer_id) ||
                       (!header.transactional() && record::find_header(event.record, uplink::header_origin));
    if (event.offset < range.from || event.is_fence()) continue;
    event.time_ms = append_time ? header.max_timestamp : header.base_timestamp + event.record.timestamp_delta;
    event.producer = header.producer_id;
    range.from = event.offset + 1;
    if (!visit(event)) return false;
  }
  if (!records->ok()) return Error{Code::corrupt, "malformed record"};
  return true;
}

}  // namespace edgelog::cli
