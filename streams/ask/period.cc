#include "streams/ask/period.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "streams/query/cells.h"

namespace edgelog::streams {
namespace {

const std::atomic<bool> never_stop{false};  // Ctrl-C ends the process
constexpr std::size_t period_chunk_bytes = 256 << 10;
// The log is searched by timestamps. An agent trusts a device's clock that is up to five minutes ahead of its own.
constexpr Millis trusted_ahead_max = 10 * 60'000;

std::int64_t distance_between(const Positions& from, const Positions& to) {
  std::int64_t sum = 0;
  for (const auto& [place, offset] : from) sum += std::max<std::int64_t>(to.at(place) - offset, 0);
  return sum;
}

}  // namespace

Period::Period(const Question& question, const Query& outline, const std::string& directory)
    : question_(question),
      outline_(outline),
      heard_(outline.sources.size()),
      scratch_(directory, outline.scratch),
      now_(question.asked_at) {
  for (std::size_t i = 0; i < outline.sources.size(); ++i) surveys_.emplace_back(question.sql);
}

// A late record can stand anywhere behind the first one of the period, so the scan goes to the end of the log.
Status Period::read(KafkaReader& reader, const Progress& progress, const std::function<bool()>& suffices) {
  const auto places = input_partitions(reader, outline_);
  if (!places) return places.error();
  const auto first = offsets_from(reader, *places, no_time), ends = offsets_from(reader, *places, end_of_time);
  const Millis margin = question_.by_arrival ? 0 : trusted_ahead_max;
  auto from = offsets_from(reader, *places, question_.from.value_or(no_time) - margin);
  for (const auto* positions : {&first, &ends, &std::as_const(from)})
    if (!*positions) return positions->error();
  for (const auto& [place, offset] : *first)
    if (question_.from && offset > 0 && offset == from->at(place) && offset < ends->at(place))
      shortened_topic_ = place.topic;
  if (outline_.silence > 0)
    from = offsets_from(reader, *places, question_.from.value_or(no_time) - margin - outline_.silence);
  if (!from) return from.error();
  auto scan = Scan::between(reader, *from, *ends);
  if (!scan) return scan.error();
  scan->set_timeout(milliseconds(question_.kafka.request_ms));
  const std::int64_t total = distance_between(*from, *ends);
  for (std::uint64_t asked_at = 0; !scan->done();) {
    TRY(scan->step([&](const Record& record) { return take(reader, record); }, milliseconds(100)));
    progress(total - distance_between(reader.positions(), *ends), total);
    if (records_ <= 8 * asked_at || scan->done()) continue;
    if (suffices()) break;
    asked_at = records_;
  }
  TRY(reader.read_from({}));
  return survey_silent_topics(reader, *first, *ends);
}

Status Period::take(const KafkaReader& reader, const Record& record) {
  const Event event = event_of(outline_, reader, record);
  const auto is_inside = [&](Millis time) {
    return time >= question_.from.value_or(no_time) && time < question_.to.value_or(end_of_time);
  };
  if (!is_inside(event.time)) {
    only_arrived_ += event.arrival_time != no_time && is_inside(event.arrival_time) ? 1U : 0U;
    return take_earlier_reading(event);
  }
  Status usable = Ok{};
  if (!event.value)
    usable = Error{Code::invalid, "the record has no value"};
  else if (event.time < 0 || event.time >= end_of_time / 4)
    usable = Error{Code::invalid, "the record has no usable timestamp"};
  else if (event.revision.retracted)
    reduced_ = "{}";
  else
    usable = surveys_[event.source].take(*event.value, reduced_);
  if (!usable) {
    skipped_.add(fmt::format("offset {} of {}-{}: {}", event.offset, outline_.sources[event.source].topic,
                             event.partition, usable.error().what));
    return Ok{};
  }
  ++records_;
  heard_[event.source] = true;
  has_results_ |= static_cast<bool>(event.revision);
  oldest_ = std::min(oldest_, event.time);
  newest_ = std::max(newest_, event.time);
  uncertain_ += event.time_uncertain ? 1U : 0U;
  return store(event);
}

// The period's first step of a counter begins before the period.
Status Period::take_earlier_reading(const Event& event) {
  const Millis from = question_.from.value_or(no_time);
  if (event.time >= from || event.time < from - outline_.silence || !event.value) return Ok{};
  if (event.revision.retracted)
    reduced_ = "{}";
  else if (!surveys_[event.source].take(*event.value, reduced_))
    return Ok{};
  return store(event);
}

Status Period::store(const Event& event) {
  std::string& tail = events_.back().tail;
  pack(tail, event.time);
  if (outline_.names_times) pack(tail, std::array{event.event_time, event.arrival_time, Millis{event.time_uncertain}});
  StoredRow{event.source, {event.partition, event.offset, event.key, reduced_}, event.revision}.pack_into(tail);
  return tail.size() < period_chunk_bytes ? Ok{} : make_room();
}

// Small chunks are never copied to grow, and pass through the processor's cache on their way to a file and back.
Status Period::make_room() {
  if (events_.size() * period_chunk_bytes < outline_.resident_bytes_max())
    events_.emplace_back();
  else
    TRY(scratch_.spill(events_.back()));
  events_.back().tail.reserve(period_chunk_bytes + period_chunk_bytes / 64);
  return Ok{};
}

// Without a record, every field would be unknown, so the topic's newest records tell them.
Status Period::survey_silent_topics(KafkaReader& reader, const Positions& first, const Positions& ends) {
  constexpr std::int64_t sample_offsets = 1'000;
  Positions from, until;
  for (std::size_t i = 0; i < heard_.size(); ++i)
    for (const auto& [place, end] : ends) {
      if (heard_[i] || place.topic != outline_.sources[i].topic) continue;
      from[place] = std::max(first.at(place), end - sample_offsets);
      until[place] = end;
    }
  if (from.empty()) return Ok{};
  auto scan = Scan::between(reader, from, until);
  if (!scan) return scan.error();
  scan->set_timeout(milliseconds(question_.kafka.request_ms));
  const auto learn = [&](const Record& record) -> Status {
    const Event event = event_of(outline_, reader, record);
    if (!event.revision.retracted) static_cast<void>(surveys_[event.source].take(event.value.value_or(""), reduced_));
    return Ok{};
  };
  return scan->finish(learn, never_stop);
}

Status Period::replay(const std::function<Status(const Event&)>& take) const {
  Event event;
  const auto take_next = [&](std::string_view& rest) {
    event.time = event.timestamp = unpack<Millis>(rest);
    if (outline_.names_times) {
      event.event_time = unpack<Millis>(rest);
      event.arrival_time = unpack<Millis>(rest);
      event.time_uncertain = unpack<Millis>(rest) != 0;
    }
    const StoredRow stored = StoredRow::unpack_from(rest);
    event.source = stored.source;
    event.partition = stored.row.partition;
    event.offset = stored.row.offset;
    event.key = stored.row.key;
    event.value = stored.row.cells;
    event.revision = stored.revision;
    return take(event);
  };
  for (const Bucket& bucket : events_) TRY(bucket.read(take_next));
  return Ok{};
}

std::vector<TopicFields> Period::topics() const {
  std::vector<TopicFields> all;
  for (std::size_t i = 0; i < surveys_.size(); ++i) all.push_back({outline_.sources[i].topic, surveys_[i].fields()});
  return all;
}

std::string Period::describe_fields() const {
  std::string text;
  for (std::size_t i = 0; i < surveys_.size(); ++i)
    text += fmt::format("{}{} has {}", i == 0 ? "" : "; ", outline_.sources[i].topic, surveys_[i].names());
  return text;
}

std::vector<std::string> Period::notes() const {
  std::vector<std::string> all;
  for (std::size_t i = 0; i < surveys_.size(); ++i) {
    const auto add = [&](const std::vector<std::string>& lines) {
      for (const std::string& line : lines) all.push_back(outline_.sources[i].topic + ": " + line);
    };
    add(surveys_[i].hidden_fields());
    if (!has_results_) add(surveys_[i].hiding_fields());  // a query's author has chosen the names of its results
    if (heard_[i]) add(surveys_[i].stray_words());
  }
  if (uncertain_ > 0)
    all.push_back(fmt::format(
        "the time of {} events is a guess, because their site had no clock; WHERE time_uncertain finds them",
        uncertain_));
  // A few such events are usual at the start of a period. If they are most, a clock is probably wrong.
  if (only_arrived_ > records_)
    all.push_back(
        fmt::format("{} events arrived in this period, but their devices give a time outside it; --arrival counts them",
                    only_arrived_));
  return all;
}

Range Period::range() const {
  const Millis to = question_.to.value_or(std::max({now_, newest_ + 1, question_.from.value_or(0) + 1}));
  return {question_.from.value_or(std::min(oldest_, to - 1)), to};
}

}  // namespace edgelog::streams
