#include "connect/sink/webhook_sink.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/log.h"
#include "common/refill/lost_reads.h"
#include "common/refill/resume.h"
#include "common/text/history.h"
#include "common/text/percent.h"
#include "common/text/replayed.h"
#include "connect/core/sheet.h"
#include "connect/sink/record_time.h"
#include "connect/sink/results.h"

namespace edgelog::connect {
namespace {

constexpr Duration webhook_turn = milliseconds(200);
constexpr std::size_t bytes_at_once = 1 << 20;

// Header values are visible ASCII; everything else of a key, and "%", is written as in a URL.
std::string header_value(std::string_view key) {
  return text::percent_encoded(key, [](char c) { return text::is_visible_ascii(c) && c != '%'; });
}

// Servers limit the size of all headers, so a very long key travels only once, as X-Kafka-Key.
void add_event_headers(const LogReader& reader, const Record& record, std::vector<Header>& headers) {
  constexpr std::size_t repeated_bytes_max = 512;
  const bool is_short = record.key.value_or("").size() <= repeated_bytes_max;
  const text::EventPlace place = is_short ? text::event_place(record.key) : text::EventPlace{};
  if (place.site) headers.emplace_back("X-Edgelog-Site", header_value(*place.site));
  if (place.device) headers.emplace_back("X-Edgelog-Device", header_value(*place.device));
  const RecordTime time = time_of_record(reader, record);
  if (time.event_ms) headers.emplace_back("X-Edgelog-Event-Time", write_time(*time.event_ms, true));
  if (time.source == TimeSource::guess) headers.emplace_back("X-Edgelog-Time-Uncertain", "1");
  if (const std::string refill = reader.header(record, refill::refill_header); !refill.empty())
    headers.emplace_back("X-Edgelog-Refill", header_value(refill.substr(0, repeated_bytes_max)));
}

}  // namespace

// Only these answers are about one record. Others, such as 401, 404 or 415, are about every record.
bool WebhookSink::gives_up(const Webhook::Reply& reply, const Place& place) {
  constexpr int conflicts_max = 12;  // about seven minutes
  const bool repeated = !failing_.try_emplace(place, 0).second;
  // To a repeated Idempotency-Key, 409 means that the first request is still being processed.
  if (reply.status == 409) return (!repeated && reply.retry_after == Duration{}) || ++failing_[place] > conflicts_max;
  return reply.status == 400 || reply.status == 413 || reply.status == 422 || reply.status == 431;
}

Status WebhookSink::run(const std::atomic<bool>& stop) {
  while (!stop) {
    TRY(reader_.usable());
    if (reader_.problem().empty()) erasures_.obey({});
    if (assignment_generation_ != reader_.generation() || !replays(stop)) step(stop);
  }
  return Ok{};
}

void WebhookSink::step(const std::atomic<bool>& stop) {
  if (assignment_generation_ != reader_.generation()) {
    if (clock_() < retry_ || reader_.assigned().empty()) {
      records_.clear();
      reader_.poll(1, 1, webhook_turn, records_);
      return health_.idle(topics_.front());
    }
    const std::uint64_t generation = reader_.generation();
    if (const auto status = begin(); !status) return pause(status.error().what, {});
    assignment_generation_ = generation;
  }
  records_.clear();
  reader_.poll(records_at_once(), bytes_at_once, webhook_turn, records_);
  if (assignment_generation_ != reader_.generation()) return;
  // After an outage the log may be a restored one, whose group has other offsets.
  if (outages_ != reader_.outages()) {
    health_.look_for(topics_);
    health_.running("");
    if (!records_.empty() || reader_.problem().empty()) assignment_generation_ = 0;
    return;
  }
  const Positions before = next_;
  const Status status = deliver_unless_erased(stop);
  if (status) next_ = reader_.positions();  // passes fences and transaction markers
  if (next_ != before) reader_.commit({next_.begin(), next_.end()});
  if (stop) return;
  if (!status) return pause(status.error().what, asked_);
  // Retention or another worker may have taken the failing record.
  if (!failing_.empty())
    if (const auto at_end = reader_.at_end(); !at_end || !*at_end) return;
  failing_.clear();
  health_.look_for(topics_);
  health_.running("");
}

Status WebhookSink::deliver_unless_erased(const std::atomic<bool>& stop) {
  const auto erased = TAKE(erasures_.covered(records_));
  std::erase_if(records_, [&](const Record& record) { return erased.contains(&record); });
  return deliver_records(stop);
}

Status WebhookSink::deliver_records(const std::atomic<bool>& stop) {
  for (const Record& record : records_) {
    if (failing_.empty()) health_.busy();
    if (stop) return Error{Code::closed, "stopping"};
    // A webhook may act on what it gets, and would take imported history for news.
    if (!text::is_history(reader_, record) || text::is_replay_import(reader_.header(record, text::import_header)))
      TRY(deliver(record));
    next_[reader_.place(record.place)] = record.offset + 1;
    failing_.erase(reader_.place(record.place));
    if (failing_.empty()) backoff_.succeeded();
  }
  return Ok{};
}

Status WebhookSink::begin() {
  outages_ = reader_.outages();
  erasures_.restart();
  TRY(recall_replays());
  auto committed = TAKE(reader_.committed());
  next_.clear();
  for (const Place& place : reader_.assigned()) {
    const auto ends = TAKE(reader_.ends(place));
    const auto fork = TAKE(reader_.went_back_to(place, 0));
    reused_from_[place] = fork < 0 ? INT64_MAX : fork;
    const std::int64_t next = committed.try_emplace(place, ends.first).first->second;
    const auto start = refill::resume({next}, {ends.first, ends.end});  // A restore has lowered the group's offsets.
    if (start.kind == refill::Resumption::replaced)
      LOG(warning,
          "{}: {}-{} ends at offset {}, before the committed {}: was the topic deleted? Reading it from its start",
          name_, place.topic, place.partition, ends.end, next);
    if (start.missing > 0) {
      TRY(report_.record_loss(place.topic, place.partition, start.next - start.missing, start.missing));
      report_.missing.add(static_cast<std::uint64_t>(start.missing));
    }
    next_[place] = start.next;
  }
  std::erase_if(failing_, [&](const auto& entry) { return !next_.contains(entry.first); });
  return reader_.read_from({next_.begin(), next_.end()});
}

// A restore gives offsets out again, and the receiver must not take the new records for repeats of the lost ones. An
// event that its site has sent again has the key of its first place. Any producer can name such a place, so it counts
// only where the broker says that a restore took it. Otherwise the record gets a key that no other has had.
Result<std::string> WebhookSink::idempotency_key(const Record& record) {
  constexpr std::int64_t restored_epoch_min = 1000;
  const Place& place = reader_.place(record.place);
  const auto plain = [&](std::int64_t offset) { return fmt::format("{}-{}-{}", place.topic, place.partition, offset); };
  const auto dated = [&](std::int64_t offset) { return fmt::format("{}-{}", plain(offset), record.at_ms); };
  const std::int64_t reused_from = reused_from_.try_emplace(place, INT64_MAX).first->second;
  const auto former = refill::former_places(reader_.header(record, refill::refill_header));
  if (former.empty()) return record.offset < reused_from ? plain(record.offset) : dated(record.offset);
  const refill::FormerPlace& first = former.front();
  if (std::min(first.offset, record.offset) < reused_from) return dated(record.offset);
  if (first.epoch >= restored_epoch_min) return dated(first.offset);
  const auto fork = TAKE(reader_.went_back_to(place, first.epoch));
  return fork == reused_from ? plain(first.offset) : dated(first.offset);
}

Status WebhookSink::deliver(const Record& record) {
  const Place& place = reader_.place(record.place);
  const auto key = TAKE(idempotency_key(record));
  std::vector<Header> headers{{"Idempotency-Key", key}, {"X-Kafka-Timestamp", std::to_string(record.at_ms)}};
  add_event_headers(reader_, record, headers);
  if (const auto result = window_result_of(reader_, record)) {
    headers.emplace_back("X-Edgelog-Query", header_value(result->query.substr(0, 256)));
    headers.emplace_back("X-Edgelog-Row", std::to_string(result->row));
    if (result->replaces > 0) headers.emplace_back("X-Edgelog-Replaces", std::to_string(result->replaces));
  }
  // A query has computed it a second time, at another offset, so the Idempotency-Key does not show the repeat.
  if (replayed_fates_ != nullptr || !reader_.header(record, "edgelog.again").empty())
    headers.emplace_back("X-Edgelog-Again", "1");
  if (record.key) headers.emplace_back("X-Kafka-Key", header_value(*record.key));
  constexpr std::size_t key_bytes_max = 64 << 10;  // servers drop the connection instead of answering
  const auto reply = headers.back().second.size() > key_bytes_max
                         ? Webhook::Reply{431, "(not sent: the key is too long for a header)"}
                         : webhook_.post(record.value.value_or("null"), headers);
  if (reply.status >= 200 && reply.status < 300) {
    report_.records.add();
    return Ok{};
  }
  const std::string reason =
      reply.status == 0 ? reply.reason : fmt::format("the webhook answered {} {}", reply.status, reply.reason);
  asked_ = reply.retry_after;
  if (!gives_up(reply, place)) return Error{Code::io, reason};
  return give_up(record, "TASK_PUT", reason);
}

Status WebhookSink::give_up(const Record& record, const std::string& stage, const std::string& reason) {
  const Place& place = reader_.place(record.place);
  TRY(dead_letters_.add(record, place, stage, reason));
  if (replayed_fates_ != nullptr) (*replayed_fates_)[record.offset] = fate::rejected;
  report_.dead_letters.add();
  LOG(warning, "{}: {}-{} offset {}: {}; the record went to {}", name_, place.topic, place.partition, record.offset,
      reason, dead_letter_topic);
  return Ok{};
}

void WebhookSink::pause(const std::string& reason, Duration least) {
  const Duration wait = std::max(backoff_.next(), std::min(least, seconds(600)));
  LOG(warning, "{}: {}; retrying in {} s", name_, reason, wait.value() / seconds(1).value());
  report_.state("waiting", reason);
  retry_ = clock_() + wait;
  assignment_generation_ = 0;
  if (auto status = reader_.read_from({}); !status) LOG(warning, "{}: {}", name_, status.error().what);
}

}  // namespace edgelog::connect
