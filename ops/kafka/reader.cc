#include "ops/kafka/reader.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/client/aborted_transactions.h"
#include "common/record/check.h"
#include "common/uplink/imported.h"
#include "common/uplink/names.h"
#include "common/wire/fetch.h"
#include "common/wire/list_offsets.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {
namespace {

using FetchAnswer = wire::FetchResponse::Topic::Partition;

constexpr Duration bucket_wait = milliseconds(500);

// No records, although the partition is readable to the end of the range.
bool is_empty(const FetchAnswer& fetched, const Range& range) {
  return fetched.error_code == wire::ErrorCode::none && fetched.records.value_or(Bytes{}).empty() &&
         fetched.last_stable_offset.value() >= range.to;
}

// Brokers answer so if a bucket has failed for a while, and if their disk is damaged.
bool is_storage_error(const FetchAnswer& fetched) { return fetched.error_code == wire::ErrorCode::kafka_storage_error; }

std::string range_text(const std::string& topic, const Range& range) {
  return fmt::format("topic {}, partition {}, offsets {} to {}", topic, range.partition.value(), range.from,
                     range.to - 1);
}

Error unread(const std::string& topic, const Range& range, const Error& cause) {
  return {cause.code, fmt::format("{}: {}", range_text(topic, range), cause.what)};
}

Result<bool> visit_batch(Bytes batch, const record::BatchHeader& header, Range& range, const Reader::Visit& visit,
                         record::Scratch& scratch) {
  auto records = TAKE(record::open_records(batch, header, scratch, record::Limits{}.plain_bytes_max));
  const bool append_time = header.has(record::attribute::log_append_time);
  for (EventView event{range.partition}; records.next(event.record);) {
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
  if (!records.ok()) return Error{Code::corrupt, "malformed record"};
  return true;
}

RecordBounds bounds_of_batch(PartitionIndex partition, const record::BatchHeader& header) {
  return {{partition.value(), partition.value()},
          {header.base_offset.value(), header.next_offset().value() - 1},
          {header.producer_id.value(), header.producer_id.value()}};
}

// Every record that a Reader gives passes here. False: `visit` has had enough.
Result<bool> visit_kept(std::string_view topic, Bytes batch, const record::BatchHeader& header, Range& range,
                        const TakenBack& taken_back, const Reader::Visit& visit, record::Scratch& scratch) {
  const auto is_affected = TAKE(taken_back.may_have(topic, bounds_of_batch(range.partition, header)));
  const auto unless_taken_back = [&](const EventView& event) {
    return taken_back.has(topic, {event.partition, event.offset, event.time_ms, event.producer}) || visit(event);
  };
  auto more = is_affected ? visit_batch(batch, header, range, unless_taken_back, scratch)
                          : visit_batch(batch, header, range, visit, scratch);
  if (more) return more;
  return Error{Code::corrupt,
               fmt::format("{} {}:{}: {}", topic, range.partition.value(), range.from, more.error().what)};
}

}  // namespace

Result<std::int64_t> disk_start(Cluster& cluster, const std::string& topic, PartitionIndex partition) {
  constexpr std::int64_t earliest_local = -4;  // in place of a time (KIP-405)
  wire::ListOffsetsRequest request;
  request.timeout_ms = cluster.timeout_ms();
  request.topics.push_back({topic, {{partition, LeaderEpoch{-1}, earliest_local}}});
  const auto response = TAKE(cluster.ask<wire::ListOffsetsResponse>(cluster.leader(topic, partition), request));
  if (response.topics.empty() || response.topics[0].partitions.empty())
    return Error{Code::corrupt, "the broker sent an empty response to ListOffsets"};
  const auto& told = response.topics[0].partitions[0];
  if (told.error_code == wire::ErrorCode::unsupported_version) return std::int64_t{0};  // Such a broker has no bucket.
  TRY(check(told.error_code, "the leader cannot read them"));
  return told.offset.value();
}

Error waits_for_bucket(const std::string& topic, const Range& range) {
  return {Code::timeout, range_text(topic, range) +
                             ": the bucket has not delivered them yet; if that lasts, "
                             "`edgelog status` says why"};
}

struct Reader::Fetched : FetchAnswer {};

Result<Reader::Fetched> Reader::fetch(const std::string& topic, const Range& range, std::int64_t bytes_max,
                                      Duration wait) {
  constexpr wire::Version last_with_names = 12;
  constexpr std::int64_t event_bytes_guess = 1024;
  wire::FetchRequest request;
  request.isolation_level = static_cast<std::int8_t>(isolation_);
  request.min_bytes = 1;
  if (!tags_.empty() || period_.has_end()) request.rack_id = sites::as_rack({tags_, Offset{range.to}, period_});
  request.max_wait_ms =
      wire::Millis{std::min(static_cast<std::int32_t>(to_millis(wait)), cluster_.timeout_ms().value() / 2)};
  request.topics.emplace_back().topic = topic;
  auto& wanted = request.topics[0].partitions.emplace_back();
  wanted.partition = range.partition;
  wanted.fetch_offset = Offset{range.from};
  wanted.partition_max_bytes = static_cast<std::int32_t>(std::min(bytes_max, range.size() * event_bytes_guess));
  auto response = cluster_.ask<wire::FetchResponse>(cluster_.leader(topic, range.partition), request, last_with_names);
  if (!response) return unread(topic, range, response.error());
  TRY(check(response->error_code, topic));
  if (response->topics.empty() || response->topics[0].partitions.empty())
    return Error{Code::timeout, topic + ": the broker throttles this client; `edgelog quota list` shows the quotas"};
  return Fetched{std::move(response->topics[0].partitions[0])};
}

// An empty answer has three causes: compaction, a bucket that has not delivered, and a leader that was just elected and
// still refuses ListOffsets. So it counts only if the leader says before and after it that the offset is on its disk.
Result<Reader::Fetched> Reader::fetch_conclusive(const std::string& topic, const Range& range, std::int64_t bytes_max) {
  const Instant deadline = bucket_deadline_.value_or(io::boottime_now() + bucket_wait);
  Duration wait{0};
  for (bool was_on_disk = false;;) {
    auto fetched = fetch(topic, range, bytes_max, wait);
    if (!fetched || !(is_empty(*fetched, range) || is_storage_error(*fetched))) return fetched;
    const auto on_disk_from = disk_start(cluster_, topic, range.partition);
    if (!on_disk_from) return unread(topic, range, on_disk_from.error());
    const bool on_disk = range.from >= *on_disk_from;
    if (std::exchange(was_on_disk, on_disk) && on_disk) return fetched;
    if (on_disk) continue;
    if (wait > Duration{0}) cluster_.pause(milliseconds(10));  // A crowded broker answers at once.
    wait = std::min(deadline - io::boottime_now(), bucket_wait);
    if (wait > Duration{0} && !is_storage_error(*fetched)) continue;
    bucket_end_ = *on_disk_from;
    return waits_for_bucket(topic, {range.partition, range.from, *on_disk_from});
  }
}

const TakenBack& Reader::taken_back() {
  if (!taken_back_) taken_back_.emplace(cluster_.options());
  return *taken_back_;
}

bool Reader::hides(const std::string& topic, const record::BatchHeader& batch) const {
  if (skips_copies_ && uplink::is_import_producer_id(batch.producer_id)) return true;
  if (skips_copies_ && batch.producer_epoch == copy_epoch && !batch.transactional()) return true;
  const auto& shows = cluster_.options().shows;
  return shows && !shows(topic, batch.producer_id, std::nullopt);
}

void Reader::select_sites(std::vector<sites::Tag> tags) {
  tags_ = std::move(tags);
  std::ranges::sort(tags_);
  tags_.erase(std::unique(tags_.begin(), tags_.end()), tags_.end());
  if (tags_.size() > sites::tags_max) tags_.clear();
}

Status Reader::retrying(const std::string& topic, const Range& range, const std::function<Status()>& read) {
  const auto& warn = cluster_.options().warn;
  int waits = 0;
  return cluster_.retrying([&] {
    Status status = read();
    if (bucket_end_ && ++waits == 3 && warn)
      warn(range_text(topic, {range.partition, range.from, *bucket_end_}) + ": waiting for the bucket");
    return status;
  });
}

Status Reader::read_retrying(const std::string& topic, Range& range, const Visit& visit, std::int64_t bytes_max) {
  return retrying(topic, range, [&] { return read_some(topic, range, visit, bytes_max); });
}

Status Reader::read_some(const std::string& topic, Range& range, const Visit& visit, std::int64_t bytes_max) {
  const auto& shows = cluster_.options().shows;
  const Visit visit_shown = [&](const EventView& one) { return !shows(topic, one.producer, one.key()) || visit(one); };
  const TakeBatch take = [&](Bytes batch, const record::BatchHeader& header) {
    return visit_kept(topic, batch, header, range, taken_back(), shows ? visit_shown : visit, scratch_);
  };
  return read_batches(topic, range, take, bytes_max);
}

Status Reader::read_packed(const std::string& topic, Range& range, const TakeBatch& take, std::int64_t bytes_max) {
  ASSERT(!cluster_.options().shows);  // A batch may have events of several sites.
  return retrying(topic, range, [&] { return read_batches(topic, range, take, bytes_max); });
}

Status Reader::unpack(std::string_view topic, Bytes batches, Range range, const TakenBack& taken_back,
                      const Visit& visit) {
  record::Scratch scratch;
  while (const auto batch = record::next_batch(batches)) {
    const auto more = TAKE(visit_kept(topic, *batch, *record::parse_header(*batch), range, taken_back, visit, scratch));
    if (!more) break;
  }
  return Ok{};
}

Status Reader::read_batches(const std::string& topic, Range& range, const TakeBatch& take, std::int64_t bytes_max) {
  bucket_end_.reset();
  const auto fetched = TAKE(fetch_conclusive(topic, range, bytes_max));
  if (fetched.error_code == wire::ErrorCode::offset_out_of_range) return skip_deleted(topic, range);
  const auto place = [&] { return fmt::format("{} {}:{}", topic, range.partition.value(), range.from); };
  TRY(check(fetched.error_code, place()));

  const std::int64_t began = range.from;
  client::AbortedTransactions aborted(fetched);
  Bytes rest = fetched.records.value_or(Bytes{});
  for (auto batch = record::next_batch(rest); batch && range.size() > 0; batch = record::next_batch(rest)) {
    const auto header = record::parse_header(*batch);
    if (!header || header->magic != record::magic_v2 || header->crc != record::compute_crc(*batch))
      return Error{Code::corrupt, place() + ": the batch has a wrong checksum, or a format before Kafka 0.11"};
    const std::int64_t first = std::max(range.from, header->base_offset.value());
    // A control batch outside a transaction stands for one that the broker has left out.
    if (!header->control() || header->transactional())
      received_ += std::max<std::int64_t>(0, std::min(range.to, header->next_offset().value()) - first);
    const Result<bool> more = aborted.hides(*header) || hides(topic, *header) ? true : take(*batch, *header);
    TRY(more);
    if (!*more) return Ok{};
    range.from = std::clamp(header->next_offset().value(), range.from, range.to);
  }
  if (range.from > began) return Ok{};
  if (!is_empty(fetched, range)) return Error{Code::timeout, place() + ": not readable yet"};
  range.from = range.to;  // compaction has left nothing here
  return Ok{};
}

std::optional<std::int64_t> Reader::marker_time(const std::string& topic, Range& range, ProducerId producer,
                                                std::int64_t bytes_max) {
  const std::int64_t began = range.from;
  const auto fetched = fetch_conclusive(topic, range, bytes_max);
  Bytes rest = fetched ? fetched->records.value_or(Bytes{}) : Bytes{};
  while (const auto batch = record::next_batch(rest)) {
    const auto header = record::parse_header(*batch);
    if (!header) break;
    const bool is_own = header->producer_id == producer;
    if (is_own && header->control() && header->transactional()) return header->max_timestamp;
    const bool is_outside_transaction = is_own && !header->transactional();
    range.from = is_outside_transaction ? range.to : std::clamp(header->next_offset().value(), range.from, range.to);
    if (range.size() == 0) break;
  }
  if (range.from == began) range.from = range.to;
  return std::nullopt;
}

// Retention may overtake a reader.
Status Reader::skip_deleted(const std::string& topic, Range& range) {
  const auto starts = TAKE(offsets_at(cluster_, topic, at_start));
  const auto at = static_cast<std::size_t>(range.partition.value());
  if (at >= starts.size() || starts[at] <= range.from)
    return Error{Code::io, fmt::format("{} {}:{} is beyond the end: the topic was replaced", topic, at, range.from)};
  was_overtaken_ = true;
  range.from = std::min(starts[at], range.to);
  return Ok{};
}

}  // namespace edgelog::ops
