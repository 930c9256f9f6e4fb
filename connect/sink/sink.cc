#include "connect/sink/sink.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/log.h"
#include "common/text/numbers.h"
#include "connect/core/start.h"

namespace edgelog::connect {
namespace {

constexpr Duration sink_turn = milliseconds(200), commit_every = seconds(1), look_every = seconds(2);

// -1 if there is none.
std::int64_t offset_in(const std::string& last_record) { return text::number_in<std::int64_t>(last_record, -1); }

}  // namespace

Sink::Sink(SinkSettings settings, LogReader& reader, DeadLetters& dead_letters, TableStore& store, Report& report,
           Clock clock)
    : settings_(std::move(settings)),
      reader_(reader),
      store_(store),
      report_(report),
      clock_(std::move(clock)),
      health_(reader, report, clock_),
      writer_(settings_, reader, dead_letters, store, report, stored_, [this] { return going_on(); }) {}

Status Sink::run(const std::atomic<bool>& stop) {
  stop_ = &stop;
  while (!stop) {
    TRY(reader_.usable());
    step();
  }
  commit();
  return Ok{};
}

void Sink::step() {
  records_.clear();
  if (generation_ != reader_.generation()) {
    if (clock_() < retry_ || reader_.assigned().empty()) {
      reader_.poll(1, 1, sink_turn, records_);  // nothing is assigned to read: this only keeps the membership
      return health_.idle(settings_.topics.front());
    }
    const std::uint64_t generation = reader_.generation();
    if (const auto status = begin(); !status) return pause(status.error());
    generation_ = generation;
  }
  gather();
  if (generation_ != reader_.generation() || !check_identity()) return;
  if (const auto status = write(); !status) return pause(status.error());
  look_at_stopped();
  // After a failure, only a written batch or an empty backlog shows that it is over.
  if (paused_ && records_.empty())
    if (const auto at_end = reader_.at_end(); !at_end || !*at_end) return;
  paused_ = refused_ = false;
  backoff_.succeeded();
  health_.look_for(settings_.topics);
  health_.running(stopped_.empty() ? std::string() : stopped_.begin()->second);
}

Status Sink::begin() {
  TRY(store_.connect());
  auto known = store_.offsets();
  if (!known) return std::move(known).error();
  stored_.clear();
  stopped_.clear();
  unchecked_.clear();
  std::vector<std::pair<Place, std::int64_t>> from;
  for (const Place& place : reader_.assigned()) TRY(begin_place(place, *known, from));
  return reader_.read_from(from);
}

Status Sink::begin_place(const Place& place, const std::map<Place, Stored>& known,
                         std::vector<std::pair<Place, std::int64_t>>& from) {
  const auto ends = reader_.ends(place);
  if (!ends) return ends.error();
  if (!known.contains(place)) TRY(store_.begin_at(place, ends->first));
  const Stored stored = known.contains(place) ? known.at(place) : Stored{ends->first};
  stored_[place] = stored.next;
  writer_.recall(place, stored.last_record);
  const auto start = start_from(stored.next, ends->first, ends->end);
  if (start.stopped || (replaced_.contains(place) && replaced_[place] == stored)) {
    stop_place(place,
               start.stopped ? fmt::format("the log ends at {}", ends->end) : "the log has other records before it");
    return Ok{};
  }
  if (start.missing > 0) {
    TRY(move_to(place, start.offset));  // at once, so that they are counted once
    report_.missing.add(static_cast<std::uint64_t>(start.missing));
    LOG(warning, "{}: {}-{}: offsets {} to {} are gone: the topic's retention removed them before they were read",
        settings_.name, place.topic, place.partition, stored.next, start.offset - 1);
  }
  const std::int64_t last = offset_in(stored.last_record);
  const bool checkable = last >= ends->first && last < start.offset;
  if (checkable) unchecked_[place] = stored.last_record;
  from.emplace_back(place, checkable ? last : start.offset);
  return Ok{};
}

void Sink::stop_place(const Place& place, const std::string& problem) {
  stopped_[place] = fmt::format(
      "{0}-{1}: the database has offset {2}, but {3}: was the topic deleted, or the log restored? To read the topic "
      "from its start again: DELETE FROM edgelog_offsets WHERE connector = '{4}' AND topic = '{0}' AND \"partition\" = "
      "{1}",
      place.topic, place.partition, stored_[place], problem, settings_.name);
  LOG(error, "{}: {}", settings_.name, stopped_[place]);
}

// A name does not identify a topic. So the last written record is read again, compared and dropped.
bool Sink::check_identity() {
  if (unchecked_.empty()) return true;
  std::erase_if(records_, [&](const Record& record) {
    const Place& place = reader_.place(record.place);
    const auto found = unchecked_.find(place);
    if (found == unchecked_.end()) return false;
    if (record.offset == offset_in(found->second) &&
        signature_of(record) != found->second.substr(0, found->second.find(' '))) {
      replaced_[place] = {stored_[place], found->second};
      generation_ = 0;
    }
    if (record.offset + 1 >= stored_[place]) unchecked_.erase(found);
    return record.offset < stored_[place];
  });
  return generation_ != 0;
}

// A person who follows the advice of `stopped_` changes the stored offset.
void Sink::look_at_stopped() {
  if (stopped_.empty() || clock_() - looked_ < look_every) return;
  looked_ = clock_();
  const auto known = store_.offsets();
  for (const auto& [place, reason] : stopped_)
    if (!known || !known->contains(place) || known->at(place).next != stored_[place]) generation_ = 0;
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

Status Sink::move_to(const Place& place, std::int64_t offset) {
  const auto outcome = store_.write({"", {}, "", {}, {}, {{place, stored_[place], offset}}});
  if (outcome.verdict != Verdict::written)
    return Error{outcome.verdict == Verdict::fenced ? Code::exists : Code::io, outcome.reason};
  stored_[place] = offset;
  return Ok{};
}

Status Sink::write() {
  TRY(writer_.write(records_));
  if (clock_() - committed_ < commit_every) return Ok{};
  // Passes fences and transaction markers, which would count as missing records once they expire.
  for (const auto& [place, next] : reader_.positions())
    if (next > stored_[place]) TRY(move_to(place, next));
  commit();
  return Ok{};
}

void Sink::commit() {
  committed_ = clock_();
  if (generation_ != reader_.generation() || stored_.empty()) return;
  std::vector<std::pair<Place, std::int64_t>> offsets;
  for (const auto& entry : stored_)
    if (!stopped_.contains(entry.first)) offsets.push_back(entry);
  reader_.commit(offsets);
}

void Sink::pause(const Error& error) {
  if (stop_ != nullptr && *stop_) return;
  generation_ = 0;
  if (error.code == Code::exists) {
    report_.fenced.add();
    LOG(info, "{}: another worker wrote this batch, or the database was restored: continuing from its offsets",
        settings_.name);
    return;
  }
  paused_ = true;
  refused_ = error.code == Code::invalid;
  // The next record may be one that the table accepts.
  const Duration wait = std::min(backoff_.next(), seconds(refused_ ? 4 : 60));
  LOG(warning, "{}: {}; retrying in {} s", settings_.name, error.what, wait.value() / seconds(1).value());
  report_.state("waiting", error.what);
  if (!records_.empty()) report_.lag.set(reader_.lag() + std::ssize(records_));
  retry_ = clock_() + wait;
  store_.disconnect();
  if (auto status = reader_.read_from({}); !status) LOG(warning, "{}: {}", settings_.name, status.error().what);
}

}  // namespace edgelog::connect
