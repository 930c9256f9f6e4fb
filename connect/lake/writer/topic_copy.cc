#include "connect/lake/writer/topic_copy.h"

#include <algorithm>

#include "common/base/log.h"
#include "common/io/loop.h"

namespace edgelog::lake {
namespace {

// Reading a backlog comes before merging, until so many commits have left their files.
constexpr std::int64_t backlog_records = 100'000;
constexpr int untidy_commits_max = 100;

}  // namespace

void TopicCopy::close() {
  table_.reset();
  end_offsets_at_start_.clear();
  open_requests_.clear();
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
  requests_unseen_ = catching_up_ = true;
  const auto ends = around_.log.ends(topic_);
  if (!ends && ends.error().code == Code::not_found) {
    problem_.clear();
    return close();
  }
  if (!ends) return settle(ends.error());
  if (!stopped_.empty()) close();  // Somebody may have moved the table away.
  if (table_) table_->sweep_soon();
  if (!table_) settle(open());
  if (table_) settle(follow_log());
}

Status TopicCopy::open() {
  const Settings& settings = around_.settings;
  auto table = TopicTable::open({&around_.bucket, topic_prefix(topic_), around_.limits},
                                {settings.columns, settings.history, settings.retention}, fresh_uuid(), io::wall_now(),
                                around_.going_on);
  if (!table) return table.error();
  table_ = std::move(*table);
  for (const std::string& field : table_->schema().undeclared())
    LOG(warning, "{}: columns.{} does not apply to {}, which has a column of another type; columns are never retyped",
        settings.name, field, topic_);
  return Ok{};
}

std::string TopicCopy::needs_person() const { return !table_ ? "" : stopped_.empty() ? table_->damage() : stopped_; }

Offsets TopicCopy::offsets() const {
  Offsets offsets;
  for (const auto& [partition, end] : end_offsets_at_start_)
    offsets.push_back({{topic_, partition}, table_->committed().positions.at(partition).next});
  return offsets;
}

void TopicCopy::take(const rdkafka::KafkaReader& reader, std::span<const rdkafka::Record> records) {
  static const std::string clock_header = "edgelog.clock", time_header = "edgelog.time", taken_header = "edgelog.taken";
  const std::int32_t partition = reader.place(records[0].place).partition;
  if (!end_offsets_at_start_.contains(partition)) return;
  Position& position = table_->pending().positions[partition];
  for (const rdkafka::Record& record : records) {
    if (record.offset < position.next) continue;  // A client may repeat records after a leader has changed.
    const std::string clock = reader.header(record, clock_header), taken = reader.header(record, taken_header);
    const std::string time = clock.empty() ? std::string() : reader.header(record, time_header);
    table_->add({partition, record.offset, record.at_ms, record.key, record.value, clock, time, taken});
    position.next = record.offset + 1;
  }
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

bool TopicCopy::has_read(const std::map<std::int32_t, std::int64_t>& ends) const {
  const TablePositions& positions = table_->pending().positions;
  return std::ranges::all_of(ends, [&](const auto& end) {
    return end.second == 0 || (end_offsets_at_start_.contains(end.first) && positions.at(end.first).next >= end.second);
  });
}

Status TopicCopy::obey_requests() {
  if (!std::exchange(requests_unseen_, false)) return Ok{};
  std::vector<Request> requests;
  const auto& erased = table_->committed().erased;
  for (const auto& [id, request] : around_.inbox.requests())
    if (request.topic == topic_ && !(erased.contains(id) && erased.at(id).complete)) requests.push_back(request);
  const auto ends = requests.empty() ? rdkafka::Positions() : around_.log.high_watermarks(topic_);
  if (!ends) return ends.error();
  open_requests_.clear();
  for (Request& request : requests) {
    auto& awaited = open_requests_[request.id];
    // A request is older than every record that is still to come, even if it was made for a longer topic of this name.
    for (std::int32_t partition = 0; std::int64_t& end : request.ends) {
      const auto mark = ends->find({topic_, partition});
      awaited[partition] = end = mark != ends->end() ? std::min(end, mark->second) : 0;
      ++partition;
    }
  }
  TRY(table_->obey(std::move(requests), io::wall_now()));
  return answer_requests();
}

Status TopicCopy::answer_requests() {
  std::map<std::string, Reply> replies;
  for (const auto& [id, erased] : table_->committed().erased)
    if (erased.complete && around_.inbox.awaits_reply(id)) replies[id] = {erased.rows, erased.elsewhere};
  if (!replies.empty()) TRY(table_->purge(io::wall_now()));
  for (const auto& [id, reply] : replies) TRY(around_.inbox.reply(id, reply));
  return Ok{};
}

Status TopicCopy::commit() {
  TRY(check_log_is_same());
  TRY(around_.hear_requests());
  TRY(obey_requests());
  for (const auto& [id, ends] : open_requests_) table_->pending().erased[id].complete = has_read(ends);
  const bool completes =
      std::erase_if(open_requests_, [&](const auto& request) { return has_read(request.second); }) > 0;
  const std::size_t rows = waiting_rows(), misfits = table_->waiting_misfits();
  commit_at_ = io::boottime_now() + around_.settings.commit_every;
  TRY(table_->commit(io::wall_now()));
  around_.report.records.add(rows);
  around_.report.misfits.add(misfits);
  ++untidy_commits_;
  tidy_at_ = {};
  if (rows > 0) problem_.clear();
  return completes ? answer_requests() : Ok{};
}

void TopicCopy::commit_early() {
  catching_up_ = true;
  settle(commit());
}

void TopicCopy::work(std::int64_t lag) {
  if (table_) settle(do_work(lag));
}

Status TopicCopy::do_work(std::int64_t lag) {
  TRY(obey_requests());
  const Instant now = io::boottime_now();
  const bool caught_up = catching_up_ && has_read(end_offsets_at_start_) && lag < backlog_records / 100;
  const bool awaited =
      std::ranges::any_of(open_requests_, [&](const auto& request) { return has_read(request.second); });
  if (awaited || (table_->has_pending() && (caught_up || now >= commit_at_))) TRY(commit());
  if (caught_up) catching_up_ = false;
  if (now < tidy_at_ || (lag > backlog_records && untidy_commits_ < untidy_commits_max)) return Ok{};
  const auto busy = table_->tidy(io::wall_now());
  if (!busy) return busy.error();
  if (*busy) return Ok{};
  tidy_at_ = now + std::min(look_again, around_.settings.commit_every);
  untidy_commits_ = 0;
  if (catching_up_) return Ok{};
  problem_.clear();  // Everything has worked since begin().
  backoff_.succeeded();
  return Ok{};
}

}  // namespace edgelog::lake
