#include "streams/kafka/feed.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/io/loop.h"

namespace edgelog::streams {
namespace {

constexpr Duration probe_interval = milliseconds(500);
constexpr Duration probe_interval_for_merge = milliseconds(20), poll_for_merge = milliseconds(5);

// The log may be a restored one, so the task begins again from its commit there.
Error back_from_outage() { return {Code::io, "the brokers are back"}; }

// The final result replaces the early ones, and is the only one that may become a command.
bool is_correction_or_early(const KafkaReader& reader, const Record& record, const Event& event) {
  static const std::string correction = correction_header;  // It is too long to be built for each record.
  if (event.revision.retracted || !reader.header(record, correction).empty()) return true;
  return event.revision && event.value->ends_with(early_ending) && !reader.header(record, early_header).empty();
}

}  // namespace

Feed::Feed(const Assignment& task, KafkaReader& reader, Engine& engine, Upstream& upstream, PastChanges& changes,
           bool in_time_order)
    : task_(task),
      reader_(reader),
      engine_(engine),
      upstream_(upstream),
      changes_(changes),
      generation_(reader.generation()),
      outages_(reader.outages()),
      partitions_(task.inputs.size()) {
  if (in_time_order && task.inputs.size() > 1) merge_.emplace(task.inputs.size(), task.query.memory / 4);
}

std::int64_t Feed::fetched(std::size_t input) const {
  return std::max(engine_.position(input), merge_ ? merge_->end(input) : 0);
}

std::size_t Feed::index_of(const Place& place) const {
  return static_cast<std::size_t>(std::lower_bound(task_.inputs.begin(), task_.inputs.end(), place) -
                                  task_.inputs.begin());
}

Status Feed::step(Duration wait, const std::function<Status()>& between) {
  const bool hurry = merge_waits_for_probe();
  const bool probe_due = io::boottime_now() - probed_ >= (hurry ? probe_interval_for_merge : probe_interval);
  if (probe_due || merge_ || engine_.restoring() || engine_.store().half_full()) TRY(pace());
  if (probe_due) {
    if (io::boottime_now() - followed_ >= probe_interval) follow_upstream();
    TRY(probe());
    probed_ = io::boottime_now();
  }
  reader_.poll(poll_records, poll_bytes, hurry ? std::min(wait, poll_for_merge) : wait, records_);
  if (reader_.generation() != generation_)
    return Error{Code::io, "the next offset of an input partition is no longer in the log"};
  TRY(take_records(between));
  advance();
  return reader_.usable();
}

// Results do not tell which record they come from, so those of a record with former places are sent by themselves.
Status Feed::switch_lineage(std::size_t input, std::int64_t offset) {
  Lineage::Headers headers = lineage_->headers_of(input, offset);
  if (headers == lineage_->current()) return Ok{};
  TRY(send_());
  lineage_->set_current(std::move(headers));
  return Ok{};
}

Status Feed::take(std::size_t input, const Event& event, Millis now) {
  if (replay_->turns_at(input, event.offset)) {
    TRY(send_());
    replay_->turn();
  }
  if (!task_.query.windows && event.import != replay_->import()) {
    TRY(send_());
    replay_->set_import(event.import);
  }
  TRY(switch_lineage(input, event.offset));
  if (event.revision.replaces && !task_.query.windows) TRY(recall_(event.time));
  TRY(engine_.take(input, event, now));
  lineage_->pass(input, event.offset);
  return Ok{};
}

// What another query has computed again must raise no alarm here or further on, and neither that nor a correction may
// become a command. The queries before and behind this one may be in any directory. With windows, the engine sees to
// it.
void Feed::note_what_is_passed_on(std::size_t input, const Record& record, Event& event) {
  event.corrects = is_correction_or_early(reader_, record, event);
  if (event.revision) {
    event.revision.replaces |= event.revision.retracted || !reader_.header(record, replaces_header).empty();
    event.absence = text::number_in<Millis>(reader_.header(record, absence_header));
  }
  if (event.is_past && event.import.empty()) replay_->include(input, event.offset);
  lineage_->note(input, record);
}

Result<bool> Feed::admit(std::size_t input, const Record& record, const Event& event, Millis now) {
  if (changes_.counts(input, event)) return !(restored_ && restored_->repeats(reader_, record));
  if (event.import.empty()) TRY(engine_.take_erased(input, event, now));
  return false;
}

Status Feed::take_records(const std::function<Status()>& between) {
  if (reader_.outages() != outages_) return records_.empty() ? reader_.usable() : back_from_outage();
  const Millis now = io::wall_now().value();
  const auto take_one = [&](std::size_t input, const Event& event) -> Status {
    TRY(take(input, event, now));
    return between();
  };
  for (const Record& record : records_) {
    while (inputs_.size() <= record.place)
      inputs_.push_back(index_of(reader_.place(static_cast<std::uint32_t>(inputs_.size()))));
    const std::size_t input = inputs_[record.place];
    Event event = changes_.booked(input, event_of(task_.query, reader_, record));
    const auto counts = TAKE(admit(input, record, event, now));
    if (!counts) continue;
    if (!task_.query.windows && (event.has_headers || lineage_->has_backlog(input)))
      note_what_is_passed_on(input, record, event);
    if (event.revision && upstream_.note(input, record, event)) follow_new_writer();
    if (merge_)
      merge_->add(input, event, now);
    else
      TRY(take_one(input, event));
  }
  records_.clear();
  return merge_ ? merge_->drain(take_one) : Ok{};
}

void Feed::advance() {
  for (const auto& [place, offset] : reader_.positions()) {
    const std::size_t input = index_of(place);
    Partition& partition = partitions_[input];
    const bool all_taken = !merge_ || merge_->empty(input);
    if (all_taken) engine_.reach(input, offset);
    std::optional<Mark>& mark = partition.fetched_mark;
    if (partition.mark && offset >= partition.mark->offset) {
      if (merge_) merge_->complete(input, partition.mark->time);
      if (all_taken || !mark) mark = partition.mark;
      partition.mark.reset();
    }
    if (!mark || engine_.position(input) < mark->offset) continue;
    engine_.caught_up(input, std::min(mark->time, mark->written_until));
    mark.reset();
    partition.caught_up = true;
  }
}

// A record waits until a probe has shown that the silent partitions have no earlier one.
bool Feed::merge_waits_for_probe() const {
  if (!merge_ || merge_->empty() || !problem_.empty()) return false;
  for (std::size_t input = 0; input < partitions_.size(); ++input)
    if (merge_->empty(input) && partitions_[input].mark) return false;
  return true;
}

void Feed::follow_upstream() {
  followed_ = io::boottime_now();
  upstream_.refresh();
  for (std::size_t input = 0; input < partitions_.size(); ++input) engine_.hold_at(input, upstream_.event_time(input));
}

// Earlier probes did not know of this writer, so they say nothing about the results that it has committed since.
void Feed::follow_new_writer() {
  follow_upstream();
  if (!task_.query.windows) return;
  for (std::size_t input = 0; input < partitions_.size(); ++input) {
    partitions_[input].mark.reset();
    engine_.forget_time(input);
  }
  probed_ = {};
}

// Silence alone proves nothing: the broker may be unreachable, or an open transaction may hold back older records.
Status Feed::probe() {
  const Millis asked = io::wall_now().value();
  const auto ends = reader_.high_watermarks();
  problem_ = ends ? "" : ends.error().what;
  if (!ends) return ends.error().code == Code::timeout ? Ok{} : check_topics_exist();
  if (reader_.outages() != outages_) return back_from_outage();
  const Instant now = io::boottime_now();
  for (const auto& [place, end] : *ends) {
    const std::size_t input = index_of(place);
    Partition& partition = partitions_[input];
    partition.end = end;
    if (!partition.mark) partition.mark = {end, asked, upstream_.event_time(input)};
    const std::int64_t position = fetched(input);
    if (end < position)
      return Error{Code::io, fmt::format("{}-{} was truncated or replaced", place.topic, place.partition)};
    if (std::exchange(partition.probed_position, position) != position || position >= end) partition.moved = now;
    if (now - partition.moved > stall_max)
      problem_ = fmt::format("{}-{} is stuck at offset {}: {}", place.topic, place.partition, position,
                             reader_.problem().empty() ? "a transaction may be open" : reader_.problem());
  }
  return Ok{};
}

// In a new topic of the same name, librdkafka would continue at the old offsets.
Status Feed::check_topics_exist() {
  const auto places = input_partitions(reader_, task_.query);
  if (!places && places.error().code == Code::not_found) return places.error();
  return Ok{};
}

// Windows close with the slowest partition. When rows pile up, those that are far ahead of it pause.
Status Feed::pace() {
  const std::vector<bool> needed = engine_.wanted_inputs();
  std::vector<std::pair<Place, std::int64_t>> wanted;
  bool changed = false;
  for (std::size_t i = 0; i < partitions_.size(); ++i) {
    const bool reading = merge_ ? merge_->wants(i, partitions_[i].reading) : needed[i];
    changed |= std::exchange(partitions_[i].reading, reading) != reading;
    if (reading)
      wanted.emplace_back(task_.inputs[i], fetched(i));
    else
      partitions_[i].probed_position = -1;
  }
  return changed ? reader_.read_from(wanted) : Ok{};
}

std::int64_t Feed::lag(std::size_t input) const {
  return std::max<std::int64_t>(partitions_[input].end - engine_.position(input), 0);
}

bool Feed::is_behind_by(std::int64_t records) const {
  for (std::size_t input = 0; input < partitions_.size(); ++input)
    if (lag(input) >= records) return true;
  return false;
}

bool Feed::has_caught_up() const {
  return std::all_of(partitions_.begin(), partitions_.end(),
                     [](const Partition& partition) { return partition.caught_up; });
}

}  // namespace edgelog::streams
