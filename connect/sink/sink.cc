#include "connect/sink/sink.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/log.h"
#include "common/text/connect_marks.h"
#include "common/text/numbers.h"

namespace edgelog::connect {
namespace {

constexpr Duration sink_turn = milliseconds(200), commit_every = seconds(1), look_every = seconds(2);
constexpr Duration probe_every = seconds(10);

// -1 if there is none.
std::int64_t offset_in(const std::string& last_record) { return text::number_in<std::int64_t>(last_record, -1); }

// The last record counts as unchanged until check_identity() has read it again.
Result<refill::LogFacts> facts_for(const Stored& stored, const Ends& ends, LogReader& reader, const Place& place) {
  const auto epoch = TAKE(reader.leader_epoch(place));
  const std::int64_t checked_in = epoch_in(stored.last_record);
  const auto fork = TAKE(checked_in < 0 || checked_in == epoch ? -1 : reader.went_back_to(place, checked_in));
  const bool has_last = offset_in(stored.last_record) >= ends.first;
  return refill::LogFacts{ends.first, ends.end, epoch, fork, has_last ? std::optional(true) : std::nullopt};
}

}  // namespace

Sink::Sink(SinkSettings settings, LogReader& reader, DeadLetters& dead_letters, Erasures& erasures, Replays& replays,
           TableStore& store, Report& report, Clock clock, FindInLake find_in_lake)
    : settings_(std::move(settings)),
      reader_(reader),
      erasures_(erasures),
      replays_(replays),
      store_(store),
      report_(report),
      clock_(std::move(clock)),
      find_in_lake_(std::move(find_in_lake)),
      health_(reader, report, clock_),
      writer_(settings_, reader, dead_letters, store, report, stored_, [this] { return going_on(); }) {
  reader_.set_commit_metadata(text::database_sink_metadata);
}

Status Sink::run(const std::atomic<bool>& stop) {
  stop_ = &stop;
  while (!stop) {
    TRY(reader_.usable());
    step();
  }
  commit();
  return Ok{};
}

bool Sink::is_reading() {
  if (assignment_generation_ == reader_.generation()) return true;
  if (clock_() < retry_ || reader_.assigned().empty()) {
    reader_.poll(1, 1, sink_turn, records_);  // nothing is assigned to read: this only keeps the membership
    health_.idle(settings_.topics.front());
    if (reader_.assigned().empty()) obey_without_partitions();
    return false;
  }
  const std::uint64_t generation = reader_.generation();
  const Status status = begin();
  if (status)
    assignment_generation_ = generation;
  else
    pause(status.error());
  return static_cast<bool>(status);
}

void Sink::step() {
  records_.clear();
  if (!is_reading() || replays()) return;
  gather();
  if (assignment_generation_ != reader_.generation() || waits_out_outage() || !check_identity()) return;
  if (records_.empty() && !probe_database()) return;
  if (!obey_erasures()) return;
  if (const auto status = write(); !status) return pause(status.error());
  health_.note(writer_.notice());
  look_at_stopped();
  // After a failure, only a written batch or an empty backlog shows that it is over.
  if (paused_ && records_.empty())
    if (const auto at_end = reader_.at_end(); !at_end || !*at_end) return;
  paused_ = refused_ = false;
  backoff_.succeeded();
  health_.look_for(settings_.topics);
  health_.running(stopped_.empty() ? std::string() : stopped_.begin()->second);
}

// Without records, nothing else would show that the database is down. A connection that was only closed for being idle
// is no fault, so begin() decides.
bool Sink::probe_database() {
  if (clock_() - probed_ < probe_every) return true;
  probed_ = clock_();
  if (store_.offsets()) return true;
  store_.disconnect();
  assignment_generation_ = 0;
  return false;
}

// Once the brokers are back, the sink checks its offsets again: their log may be a restored one.
bool Sink::waits_out_outage() {
  if (outages_ == reader_.outages()) return false;
  health_.look_for(settings_.topics);
  health_.running(stopped_.empty() ? std::string() : stopped_.begin()->second);
  if (!records_.empty() || reader_.problem().empty()) assignment_generation_ = 0;
  return true;
}

Status Sink::begin() {
  outages_ = reader_.outages();
  erasures_.restart();
  TRY(store_.connect());
  probed_ = clock_();
  auto known = TAKE(store_.offsets());
  recall_replays(known);
  stored_.clear();
  stopped_.clear();
  unchecked_.clear();
  doubted_.clear();
  std::vector<std::pair<Place, std::int64_t>> from;
  for (const Place& place : reader_.assigned()) TRY(begin_place(place, known, from));
  return reader_.read_from(from);
}

Status Sink::begin_place(const Place& place, const std::map<Place, Stored>& known,
                         std::vector<std::pair<Place, std::int64_t>>& from) {
  const auto ends = TAKE(reader_.ends(place));
  if (!known.contains(place)) TRY(store_.begin_at(place, ends.first));
  Stored stored = known.contains(place) ? known.at(place) : Stored{ends.first};
  stored_[place] = stored.next;
  auto log = TAKE(facts_for(stored, ends, reader_, place));
  if (replaced_.contains(place) && replaced_[place] == stored) log.same_record = false;
  writer_.recall(place, stored.last_record, log.epoch);
  const auto start = refill::resume({stored.next, offset_in(stored.last_record)}, log);
  if (start.kind == refill::Resumption::waits)
    return Error{Code::timeout,
                 fmt::format("{}-{}: a transaction is open since the restore", place.topic, place.partition)};
  if (start.kind == refill::Resumption::replaced) {
    stop_place(place, ends.end);
    return Ok{};
  }
  if (start.meets_fork)
    TRY(follow_restore(place, log, stored));
  else if (log.fork >= 0)
    doubted_.insert(place);
  if (start.missing > 0) {
    TRY(report_.record_loss(place.topic, place.partition, start.next - start.missing, start.missing));
    TRY(move_to(place, start.next));  // at once, so that they are counted once
    report_.missing.add(static_cast<std::uint64_t>(start.missing));
    LOG(warning, "{}: {}-{}: offsets {} to {} are gone: the topic's retention removed them before they were read",
        settings_.name, place.topic, place.partition, stored.next, start.next - 1);
  }
  const std::int64_t last = offset_in(stored.last_record);
  const bool checkable = last >= ends.first && last < start.next;
  if (checkable) unchecked_[place] = stored.last_record;
  from.emplace_back(place, checkable ? last : start.next);
  return Ok{};
}

// Goes back to the fork if it has read beyond it. The rows of the records that the log lost stay in the table.
Status Sink::follow_restore(const Place& place, const refill::LogFacts& log, Stored& stored) {
  refill::LostReads lost = lost_reads_in(stored.last_record);
  lost.add({epoch_in(stored.last_record), log.epoch, log.fork, stored.next});
  if (log.fork < stored.next) {
    LOG(warning,
        "{}: {}-{}: the log was restored and went back from offset {} to {}; continuing there. The table keeps "
        "the rows of the lost records",
        settings_.name, place.topic, place.partition, stored.next, log.fork);
    stored = {log.fork, "-1:0" + epoch_word(log.epoch) + lost_reads_word(lost)};
    TRY(move_to(place, stored.next, stored.last_record));
    writer_.recall_rejected(place, stored.last_record);
  }
  writer_.recall_lost_reads(place, std::move(lost));
  return Ok{};
}

void Sink::stop_place(const Place& place, std::int64_t end) {
  const std::string problem =
      stored_[place] > end ? fmt::format("the log ends at {}", end) : "the log has other records before it";
  // MySQL would take "partition" for a string, which equals 0, and so match every partition.
  const std::string row = fmt::format("WHERE connector = '{}' AND topic = '{}' AND edgelog_offsets.partition = {}",
                                      settings_.name, place.topic, place.partition);
  // Offsets that version 0.3 stored name no epoch, so only a person knows whether this restore is the cause.
  const auto fork = reader_.went_back_to(place, 0);
  const std::string after_restore =
      fork && *fork >= 0 && *fork < stored_[place]
          ? fmt::format(
                "To continue where a restore took it back to: UPDATE edgelog_offsets SET next = {}, "
                "last_record = NULL {}; ",
                *fork, row)
          : "";
  stopped_[place] = fmt::format(
      "{}-{}: the database has offset {}, but {}: was the topic deleted, or the log restored? {}To read the topic from "
      "its start again, which repeats the rows that it still has: DELETE FROM edgelog_offsets {}",
      place.topic, place.partition, stored_[place], problem, after_restore, row);
  LOG(error, "{}: {}", settings_.name, stopped_[place]);
}

// A name does not identify a topic. So the last written record is read again, compared and dropped.
bool Sink::check_identity() {
  if (unchecked_.empty()) return true;
  std::erase_if(records_, [&](const Record& record) {
    const Place& place = reader_.place(record.place);
    const auto found = unchecked_.find(place);
    if (found == unchecked_.end()) return false;
    // A refill may bring the same event to the same offset, behind other records than before.
    const bool is_refilled = doubted_.contains(place) && refill::may_come_again(reader_, record);
    const bool decides = doubted_.erase(place) > 0 || record.offset == offset_in(found->second);
    if (is_refilled || (decides && signature_of(record) != found->second.substr(0, found->second.find(' ')))) {
      replaced_[place] = {stored_[place], found->second};
      assignment_generation_ = 0;
    }
    if (record.offset + 1 >= stored_[place]) unchecked_.erase(found);
    return record.offset < stored_[place];
  });
  return assignment_generation_ != 0;
}

// A person who follows the advice of `stopped_` changes the stored offset.
void Sink::look_at_stopped() {
  if (stopped_.empty() || clock_() - looked_ < look_every) return;
  looked_ = clock_();
  const auto known = store_.offsets();
  for (const auto& [place, reason] : stopped_)
    if (!known || !known->contains(place) || known->at(place).next != stored_[place]) assignment_generation_ = 0;
}

// After a table has refused everything, this looks further ahead for a record that it accepts.
void Sink::gather() {
  const std::size_t records_max = refused_ ? 100'000 : settings_.batch_records;
  const Instant end = clock_() + (refused_ ? seconds(1) : settings_.linger);
  const std::uint64_t generation = reader_.generation();
  std::size_t bytes = 0;
  do {
    const std::size_t before = records_.size();
    const Duration wait = records_.empty() ? sink_turn : std::clamp(end - clock_(), Duration{}, sink_turn);
    reader_.poll(records_max - before, settings_.batch_bytes - bytes, wait, records_);
    if (records_.empty()) return;
    for (std::size_t i = before; i < records_.size(); ++i)
      bytes += records_[i].value.value_or("").size() + records_[i].key.value_or("").size();
  } while (records_.size() < records_max && bytes < settings_.batch_bytes && to_millis(end - clock_()) > 0 &&
           generation == reader_.generation() && going_on());
}

bool Sink::going_on() {
  if (!paused_ && stopped_.empty()) health_.busy();
  return stop_ == nullptr || !*stop_;
}

Status Sink::move_to(const Place& place, std::int64_t offset, const std::string& last_record) {
  const auto outcome = store_.write({"", {}, "", {}, {}, {{place, stored_[place], offset, last_record}}});
  if (outcome.write_status != WriteStatus::written)
    return Error{outcome.write_status == WriteStatus::fenced ? Code::exists : Code::io, outcome.reason};
  stored_[place] = offset;
  return Ok{};
}

Status Sink::write() {
  std::erase_if(records_, [this](const Record& record) { return writer_.take_repeat(record); });
  auto erased = TAKE(erasures_.covered(records_));
  TRY(writer_.write(records_, std::move(erased)));
  if (clock_() - committed_ < commit_every) return Ok{};
  // Passes fences and transaction markers, which would count as missing records once they expire.
  for (const auto& [place, next] : reader_.positions())
    if (next > stored_[place]) TRY(move_to(place, next));
  commit();
  return Ok{};
}

void Sink::commit() {
  committed_ = clock_();
  if (assignment_generation_ != reader_.generation() || outages_ != reader_.outages() || stored_.empty()) return;
  std::vector<std::pair<Place, std::int64_t>> offsets;
  for (const auto& entry : stored_)
    if (!stopped_.contains(entry.first)) offsets.push_back(entry);
  reader_.commit(offsets);
}

void Sink::pause(const Error& error) {
  if (stop_ != nullptr && *stop_) return;
  assignment_generation_ = 0;
  if (error.code == Code::exists) {
    report_.fenced.add();
    LOG(info, "{}: another worker wrote this batch, or the database was restored: continuing from its offsets",
        settings_.name);
    return;
  }
  paused_ = true;
  refused_ = error.code == Code::invalid;
  // A refusal is retried sooner than an outage, because the next record may be one that the table accepts.
  const Duration wait = std::min(backoff_.next(), seconds(refused_ ? 4 : 60));
  LOG(warning, "{}: {}; retrying in {} s", settings_.name, error.what, wait.value() / seconds(1).value());
  report_.state("waiting", error.what);
  if (!records_.empty()) report_.lag.set(reader_.lag() + std::ssize(records_));
  retry_ = clock_() + wait;
  store_.disconnect();
  if (auto status = reader_.read_from({}); !status) LOG(warning, "{}: {}", settings_.name, status.error().what);
}

}  // namespace edgelog::connect
