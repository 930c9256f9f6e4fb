#include "lake/writer/topic_copy.h"

#include <algorithm>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/refill/lost_reads.h"

namespace edgelog::lake {
namespace {

// Reading a backlog comes before merging, until so many commits have left their files.
constexpr std::int64_t backlog_records = 100'000;
constexpr int untidy_commits_max = 100;
constexpr std::int64_t caught_up_lag_max = 1000;

// KafkaReader::headers() would copy them, and take a missing value for an empty one.
void view_headers(const rdkafka::Record& record, std::vector<EventHeader>& views) {
  views.clear();
  rd_kafka_headers_t* list = nullptr;
  if (rd_kafka_message_headers(static_cast<const rd_kafka_message_t*>(record.owner.get()), &list)) return;
  const char* name = nullptr;
  const void* value = nullptr;
  for (std::size_t size = 0; !rd_kafka_header_get_all(list, views.size(), &name, &value, &size);)
    views.push_back(
        {name, value ? std::optional(std::string_view(static_cast<const char*>(value), size)) : std::nullopt});
}

std::string_view header_in(const std::vector<EventHeader>& headers, std::string_view name) {
  const auto found = std::ranges::find(headers, name, &EventHeader::name);
  return found == headers.end() ? "" : found->value.value_or("");
}

std::int64_t erased_rows(const Progress& progress) {
  std::int64_t rows = 0;
  for (const auto& [id, erased] : progress.erased) rows += erased.rows;
  return rows;
}

}  // namespace

void TopicCopy::close() {
  table_.reset();
  end_offsets_at_start_.clear();
  open_requests_.clear();
}

void TopicCopy::note_stored() {
  if (!std::exchange(is_stored_, true) && !table_) retry_ = {};
}

void TopicCopy::settle(const Status& status) {
  if (status) return;
  const auto& [code, cause] = status.error();
  if (table_) static_cast<void>(table_->table().withdraw());  // Or the next sweep does it.
  close();
  const Duration wait = backoff_.next();
  paused_until_ = io::boottime_now() + wait;
  retry_ = {};  // The reader has to leave this topic out.
  problem_ = cause;
  if (code == Code::exists) around_.report.fenced.add();
  if (code != Code::closed)
    LOG(warning, "{}: {}; the events wait in the log, retrying in {} s", around_.settings.name, cause,
        to_millis(wait) / 1000);
}

void TopicCopy::begin() {
  if (!table_ && io::boottime_now() < paused_until_) {
    retry_ = paused_until_;
    return;
  }
  retry_ = never;
  end_offsets_at_start_.clear();
  open_requests_.clear();
  proved_reaches_.clear();
  seen_ends_ = {};
  requests_unseen_ = catching_up_ = true;
  if (!around_.settings.lists(topic_) || !around_.disk_guard.shortage().empty()) return settle(open_without_topic());
  const auto ends = around_.log.ends(topic_);
  if (!ends && ends.error().code == Code::not_found) return settle(open_without_topic());
  if (!ends) return settle(ends.error());
  if (!stopped_.empty()) close();  // Somebody may have moved the table away.
  if (table_) table_->sweep_soon();
  if (!table_) settle(open());
  if (table_) settle(follow_log());
}

// A table that somebody has moved away must not be created again.
Status TopicCopy::open_without_topic() {
  stopped_.clear();
  problem_.clear();
  if (!table_ && is_stored_) {
    const auto objects = TAKE(around_.bucket.list(topic_prefix(topic_) + "/", {}, around_.limits));
    is_stored_ = !objects.objects.empty();
    if (is_stored_) TRY(open());
    if (is_stored_)
      LOG(info, "{}: {} gets no more events, but its table still expires and erases rows", around_.settings.name,
          topic_);
  }
  if (table_) table_->discard_pending();
  return Ok{};
}

Status TopicCopy::open() {
  const Settings& settings = around_.settings;
  const auto own_retention = [this](std::optional<std::int64_t> stored_ms) {
    return around_.settings.own_retention(topic_, stored_ms);
  };
  auto table = TAKE(TopicTable::open({&around_.bucket, topic_prefix(topic_), around_.limits},
                                     {settings.columns, settings.history, settings.retention, own_retention},
                                     fresh_uuid(), io::wall_now(), around_.going_on));
  table_ = std::move(table);
  is_stored_ = true;
  for (const std::string& field : table_->schema().undeclared())
    LOG(warning, "{}: columns.{} does not apply to {}, which has a column of another type; columns are never retyped",
        settings.name, field, topic_);
  return Ok{};
}

std::string TopicCopy::needs_person() const {
  if (!table_) return "";
  if (!stopped_.empty()) return stopped_;
  return kept_versions_.empty() ? table_->damage() : kept_versions_;
}

Offsets TopicCopy::offsets() const {
  Offsets offsets;
  for (const auto& [partition, end] : end_offsets_at_start_)
    offsets.push_back({{topic_, partition}, table_->committed().positions.at(partition).next});
  return offsets;
}

void TopicCopy::take(const rdkafka::KafkaReader& reader, std::span<const rdkafka::Record> records) {
  const std::int32_t partition = reader.place(records[0].place).partition;
  if (!end_offsets_at_start_.contains(partition)) return;
  const auto senders = senders_of(partition, records);
  if (!senders) return settle(senders.error());
  auto sender = senders->begin();
  Position& position = table_->pending().positions[partition];
  refill::LostReads lost(position.lost_reads);
  const refill::LostReads::HeaderOf header_of = [this](const char* name) {
    return std::string(header_in(headers_, name));
  };
  for (const rdkafka::Record& record : records) {
    if (record.offset < position.next) continue;  // A client may repeat records after a leader has changed.
    while (sender->end <= record.offset) ++sender;
    view_headers(record, headers_);
    lost.note_mark(header_in(headers_, refill::result_mark_header));
    position.next = record.offset + 1;
    if (lost.take_repeat(refill::as_read(record), header_of)) continue;
    table_->add({partition, record.offset, record.at_ms, record.key, record.value, headers_, sender->producer});
    if (std::cmp_less(&records.back() - &record, refill::LastReads::records_max))
      lost.note_record(refill::as_read(record));
  }
  position.lost_reads = lost.text();
  position.last = records.back().offset;
  position.hash = hash_of(records.back());
}

void TopicCopy::move_to(const rdkafka::Positions& positions) {
  for (auto at = positions.lower_bound({topic_, 0}); at != positions.end() && at->first.topic == topic_; ++at) {
    if (!end_offsets_at_start_.contains(at->first.partition)) continue;
    std::int64_t& next = table_->pending().positions[at->first.partition].next;
    next = std::max(next, at->second);
  }
}

bool TopicCopy::has_read(const EndOffsets& ends) const {
  const TablePositions& positions = table_->pending().positions;
  return std::ranges::all_of(ends, [&](const auto& end) {
    return end.second == 0 || (end_offsets_at_start_.contains(end.first) && positions.at(end.first).next >= end.second);
  });
}

Status TopicCopy::commit() {
  TRY(check_log_is_same());
  TRY(around_.hear_requests());
  TRY(note_requests());
  TRY(obey_requests());
  for (const auto& [id, ends] : open_requests_) table_->pending().erased[id].complete = has_read(ends);
  const bool completes =
      std::erase_if(open_requests_, [&](const auto& request) { return has_read(request.second); }) > 0;
  const std::size_t rows = waiting_rows(), misfits = table_->waiting_misfits();
  commit_at_ = io::boottime_now() + around_.settings.commit_every;
  const std::int64_t erased_before = erased_rows(table_->pending());
  TRY(table_->commit(io::wall_now()));
  if (const std::int64_t left_out = erased_rows(table_->committed()) - erased_before; left_out > 0)
    LOG(info, "{}: {}: requests to erase left out {} of the events that were read", around_.settings.name, topic_,
        left_out);
  around_.report.records.add(rows);
  around_.report.misfits.add(misfits);
  ++untidy_commits_;
  tidy_at_ = {};
  if (rows > 0) problem_.clear();
  if (completes) answer_at_ = {};
  return Ok{};
}

void TopicCopy::commit_early() {
  catching_up_ = true;
  settle(commit());
}

void TopicCopy::work(std::int64_t lag) {
  if (table_) settle(do_work(lag));
}

Status TopicCopy::do_work(std::int64_t lag) {
  if (requests_unseen_) {
    TRY(note_requests());
    TRY(obey_requests());
    answer_at_ = {};
  }
  if (io::boottime_now() >= answer_at_) TRY(answer_requests());
  const Instant now = io::boottime_now();
  // Commit once the initial backlog is read, without waiting for the interval.
  const bool caught_up = catching_up_ && has_read(end_offsets_at_start_) && lag < caught_up_lag_max;
  const bool awaited =
      std::ranges::any_of(open_requests_, [&](const auto& request) { return has_read(request.second); });
  if (awaited || (table_->has_pending() && (caught_up || now >= commit_at_))) TRY(commit());
  if (caught_up) catching_up_ = false;
  if (now < tidy_at_ || (lag > backlog_records && untidy_commits_ < untidy_commits_max)) return Ok{};
  const auto busy = TAKE(table_->tidy(io::wall_now()));
  if (busy) return Ok{};
  tidy_at_ = now + std::min(look_again, around_.settings.commit_every);
  untidy_commits_ = 0;
  if (catching_up_) return Ok{};
  problem_.clear();  // Everything has worked since begin().
  backoff_.succeeded();
  return Ok{};
}

}  // namespace edgelog::lake
