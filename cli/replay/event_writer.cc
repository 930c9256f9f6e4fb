#include "cli/replay/event_writer.h"

#include <fmt/core.h>

#include <charconv>

#include "cli/import/sender.h"
#include "common/text/base64.h"
#include "common/text/history.h"
#include "common/text/replayed.h"
#include "common/text/strings.h"
#include "common/text/uncertain_time.h"
#include "common/uplink/names.h"
#include "erase/log/finder.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/scan.h"
#include "ops/model/format.h"

namespace edgelog::ops::replaying {
namespace {

std::string letter_mark(const LetterEvents& letter) {
  const std::string id = fmt::format("{:016x}", letter.letter_id);
  return letter.identity ? fmt::format("{},{:016x}", id, *letter.identity) : id;
}

// Otherwise it cannot tell how far a run had come, and a lake or a sink may still have its events.
Status check_log_has_earlier_runs(Cluster& cluster, const importing::ImportRecord& record, std::int64_t request_id,
                                  const importing::Target& target) {
  const auto imports = TAKE(importing::read_imports(cluster));
  TRY(check_repeats_no_lost_import(record, imports));
  if (target.retention_ms < 0 || io::wall_now().value() - request_id < target.retention_ms) return Ok{};
  if (!imports.records.contains(record.id)) return Ok{};
  return Error{Code::io, fmt::format("a replay into {} was interrupted, and its events have expired since; first run "
                                     "`edgelog import --undo {}`",
                                     record.topic, record.id)};
}

}  // namespace

EventWriter::EventWriter(Cluster& cluster, std::string site, std::string topic, std::int64_t since_ms)
    : cluster_(cluster), site_(std::move(site)), topic_(std::move(topic)), since_ms_(since_ms) {}

void EventWriter::note(const EventView& event) {
  const std::string_view import = event.header(text::import_header);
  if (!text::is_replay_import(import) || !is_key_of(site_, event.key()) || undone_.contains(event.producer)) return;
  ++sequences_[std::string(import)][event.partition];
  for (std::string_view rest = event.header(erasing::letter_header); !rest.empty();) {
    const std::string_view digits = text::take_until(rest, ',');
    std::uint64_t id = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), id, 16);
    present_.insert(id);
  }
}

// Erased events still have their sequence numbers, and an open transaction must not hide what is behind it.
Status EventWriter::read_on() {
  if (next_.empty()) {
    auto starts = TAKE(offsets_at(cluster_, topic_, since_ms_));
    next_ = std::move(starts);
  }
  const auto log = TAKE(erasing::whole_log(cluster_, topic_));
  next_.resize(log.size());
  Reader reader(cluster_, Reader::Isolation::uncommitted);
  reader.share(TakenBack());
  reader.select_sites(Search{topic_, {site_ + '/'}}.site_tags());
  const Reader::Visit visit = [this](const EventView& event) {
    note(event);
    return true;
  };
  for (Range range : log) {
    std::int64_t& next = next_.at(static_cast<std::size_t>(range.partition.value()));
    if (range.to < next) return Error{Code::io, fmt::format("the topic {} was replaced or restored meanwhile", topic_)};
    for (range.from = std::max(range.from, next); range.size() > 0; next = range.from) {
      show_progress(fmt::format("Looking for replayed events in {}: {} left", topic_, plural(range.size(), "event")));
      TRY(reader.read_retrying(topic_, range, visit));
    }
  }
  return Ok{};
}

std::int64_t EventWriter::stored(std::int64_t request_id) const {
  std::int64_t sum = 0;
  if (const auto found = sequences_.find(replay_import_id(site_, request_id, topic_)); found != sequences_.end())
    for (const auto& [partition, count] : found->second) sum += count;
  return sum;
}

// The record lets the site's viewers see the events, and `edgelog import --undo` take them back.
Result<importing::ImportRecord> EventWriter::record_for(std::int64_t request_id,
                                                        const std::vector<LetterEvents>& letters) {
  const auto topic = TAKE(cluster_.topic(topic_));
  importing::ImportRecord record{replay_import_id(site_, request_id, topic_), site_, topic_, text::base64url(topic.id)};
  record.partition = uplink::partition_of(site_, static_cast<std::int32_t>(next_.size()));
  record.offset = next_.at(static_cast<std::size_t>(record.partition.value()));
  record.readings = record.id;
  record.meters = "[]";
  record.imported_ms = io::wall_now().value();
  for (const LetterEvents& letter : letters)
    for (const ReplayedEvent& event : letter.events)
      record.periods[importing::device_hash(std::string_view(event.key).substr(site_.size() + 1))].add(event.time_ms);
  if (record.periods.size() > importing::ImportRecord::devices_max)
    record.periods = {{importing::ImportRecord::any_device, record.period()}};
  return record;
}

EventWriter::Batch EventWriter::next_batch(const std::vector<LetterEvents>& letters, std::int64_t bytes_max) const {
  constexpr std::int64_t framing_bytes = 400;
  Batch batch;
  std::set<std::uint64_t> identities;
  std::int64_t bytes = 0;
  for (const LetterEvents& letter : letters) {
    if (present_.contains(letter.letter_id)) continue;
    if (letter.identity && (present_.contains(*letter.identity) || !identities.insert(*letter.identity).second))
      continue;
    batch.push_back(&letter);
    for (const ReplayedEvent& event : letter.events)
      bytes += std::ssize(event.key) + std::ssize(event.value) + framing_bytes;
    if (bytes >= bytes_max) break;
  }
  return batch;
}

Status EventWriter::send(const importing::ImportRecord& record, const Batch& batch) {
  std::int64_t number = sequences_[record.id][record.partition];
  importing::Sender sender(cluster_, record, {number, number}, SIZE_MAX);
  for (const LetterEvents* letter : batch)
    for (const ReplayedEvent& event : letter->events) {
      importing::Sender::Headers headers{{erasing::letter_header, letter_mark(*letter)}, {"edgelog.again", "1"}};
      if (event.is_time_uncertain) headers.emplace_back(text::uncertain_header, text::uncertain_value);
      const std::string_view device = std::string_view(event.key).substr(site_.size() + 1);
      TRY(sender.add({device, event.time_ms, event.value}, number++, std::move(headers)));
    }
  return sender.finish(number);
}

// The broker takes another run's batch with the same numbers for a repeat, so only the log tells what it has stored.
Status EventWriter::store(const importing::ImportRecord& record, const Batch& batch) {
  const std::int64_t before = sequences_[record.id][record.partition];
  const Status sent = send(record, batch);
  for (const Instant give_up = io::boottime_now() + cluster_.options().timeout; io::boottime_now() < give_up;) {
    TRY(read_on());
    if (sequences_[record.id][record.partition] > before) return Ok{};
    if (!sent && sent.error().code != Code::locked) break;
    cluster_.pause(milliseconds(100));
  }
  return Error{Code::io,
               sent ? fmt::format("{} does not show the events that it has acknowledged", topic_) : sent.error().what};
}

Status EventWriter::write(std::int64_t request_id, const std::vector<LetterEvents>& letters,
                          const importing::Target& target, const IsOpen& is_open) {
  auto undone = TAKE(read_undone(cluster_));
  undone_ = std::move(undone);
  TRY(read_on());
  auto record = TAKE(record_for(request_id, letters));
  const std::int64_t batch_bytes = std::min<std::int64_t>(1'000'000, target.message_bytes_max) / 2;
  if (!next_batch(letters, batch_bytes).empty()) {
    if (undone_.contains(record.producer())) return Error{Code::closed, "the replay was undone"};
    TRY(check_log_has_earlier_runs(cluster_, record, request_id, target));
    TRY(write_record(cluster_, record));
    TRY(store_all(record, letters, batch_bytes, is_open));
  }
  record.events = stored(request_id);
  return record.events > 0 ? write_record(cluster_, record) : Ok{};
}

Status EventWriter::store_all(const importing::ImportRecord& record, const std::vector<LetterEvents>& letters,
                              std::int64_t batch_bytes, const IsOpen& is_open) {
  for (Batch batch; !(batch = next_batch(letters, batch_bytes)).empty();) {
    const auto goes_on = TAKE(is_open());
    if (!goes_on) return Ok{};
    TRY(store(record, batch));
  }
  return Ok{};
}

}  // namespace edgelog::ops::replaying
