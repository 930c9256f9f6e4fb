#include "streams/kafka/scan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "common/io/loop.h"
#include "streams/query/reach.h"

namespace edgelog::streams {
namespace {

// Apache Kafka searches only the first segment that has ever held a time. If DeleteRecords has emptied that one, it
// finds no record for any time, and such a partition has to be read from its start. This returns those starts.
Result<Positions> starts_without_search(KafkaReader& reader, const std::vector<Place>& places) {
  if (places.empty()) return Positions();
  const auto epoch = TAKE(reader.leader_epoch(places.front()));
  if (epoch >= 0) return Positions();  // our own broker
  auto starts = reader.offsets_at(places, RD_KAFKA_OFFSET_BEGINNING);
  const auto oldest = reader.offsets_at(places, 0);
  TRY(starts);
  TRY(oldest);
  std::erase_if(*starts, [&](const auto& start) { return start.second == 0 || oldest->at(start.first) >= 0; });
  return starts;
}

}  // namespace

Result<std::unique_ptr<KafkaReader>> open_reader(KafkaSettings settings, const Query& query) {
  // librdkafka needs about 400 bytes for each fetched record, however well the record was compressed.
  settings.properties.insert(settings.properties.begin(), {{"max.partition.fetch.bytes", "131072"},
                                                           {"message.max.bytes", "262144"},
                                                           {"fetch.max.bytes", "262144"},
                                                           {"fetch.wait.max.ms", "250"},
                                                           {"enable.auto.offset.store", "false"},
                                                           {"reconnect.backoff.max.ms", "1000"}});
  settings.properties.emplace_back("group.id", offsets_group(query));
  return KafkaReader::open_alone(settings);
}

Result<Positions> offsets_from(KafkaReader& reader, const std::vector<Place>& places, Millis time) {
  if (time <= 0) return reader.offsets_at(places, RD_KAFKA_OFFSET_BEGINNING);
  // The ends come first, so that a record which arrives between the two requests is not skipped.
  auto offsets = reader.offsets_at(places, RD_KAFKA_OFFSET_END);
  if (!offsets || time == end_of_time) return offsets;
  const auto found = TAKE(reader.offsets_at(places, time));
  std::vector<Place> unanswered;
  for (const auto& [place, offset] : found) {
    if (offset >= 0)
      (*offsets)[place] = offset;
    else if (offsets->at(place) > 0)
      unanswered.push_back(place);
  }
  const auto starts = TAKE(starts_without_search(reader, unanswered));
  for (const auto& [place, start] : starts) (*offsets)[place] = start;
  return offsets;
}

Result<Positions> offsets_needed(KafkaReader& reader, const Query& query, const std::vector<Place>& places,
                                 Millis window, Millis ahead) {
  Positions all;
  for (const std::string& topic : query.topics()) {
    std::vector<Place> of_topic = places;
    std::erase_if(of_topic, [&](const Place& place) { return place.topic != topic; });
    auto offsets = TAKE(offsets_from(reader, of_topic, needed_from(query, topic, window) - ahead));
    all.merge(offsets);
  }
  return all;
}

Result<std::vector<Place>> input_partitions(KafkaReader& reader, const Query& query) {
  std::vector<Place> all;
  for (const std::string& topic : query.topics()) {
    const auto places = TAKE(reader.partitions(topic));
    all.insert(all.end(), places.begin(), places.end());
  }
  std::sort(all.begin(), all.end());
  return all;
}

namespace {

// librdkafka parses the headers again for each question about a record that has none, so this asks once.
EventHeaders event_headers_of(const Record& record) {
  EventHeaders headers;
  rd_kafka_headers_t* list = nullptr;
  if (rd_kafka_message_headers(static_cast<const rd_kafka_message_t*>(record.owner.get()), &list)) return headers;
  const char* name = nullptr;
  const void* value = nullptr;
  for (std::size_t i = 0, size = 0; !rd_kafka_header_get_all(list, i, &name, &value, &size); ++i)
    headers.note(name, value == nullptr ? "" : std::string_view(static_cast<const char*>(value), size));
  return headers;
}

}  // namespace

Event event_of(const Query& query, const KafkaReader& reader, const Record& record) {
  const Place& place = reader.place(record.place);
  Event event;
  event.partition = place.partition;
  event.offset = record.offset;
  event.time = event.timestamp = record.at_ms;
  event.key = record.key.value_or("");
  event.value = record.value;
  while (event.source + 1 < query.sources.size() && query.sources[event.source].topic != place.topic) ++event.source;
  event.use_headers(query, event.may_need_headers(query) ? event_headers_of(record) : EventHeaders{});
  return event;
}

Output result_of(const KafkaReader& reader, const Record& record) {
  Output result{std::string(record.key.value_or("")), std::string(record.value.value_or(""))};
  result.time = window_of(result.value).value_or(record.at_ms);
  const std::string row = reader.header(record, row_header);
  std::from_chars(row.data(), row.data() + row.size(), result.row);
  result.basis = text::number_in<std::uint32_t>(reader.header(record, basis_header));
  return result;
}

bool written_by(const Query& query, const KafkaReader& reader, const Record& record) {
  const std::string task = reader.header(record, task_header);
  return task.substr(0, task.find('.')) == query.name;
}

Scan::Scan(KafkaReader& reader, Positions until)
    : reader_(&reader), until_(std::move(until)), generation_(reader.generation()), progress_(io::boottime_now()) {}

Result<Scan> Scan::between(KafkaReader& reader, const Positions& from, Positions until) {
  TRY(reader.read_from({from.begin(), from.end()}));
  return Scan(reader, std::move(until));
}

Result<Scan> Scan::since(KafkaReader& reader, const std::vector<Place>& places, Millis time) {
  const auto from = TAKE(offsets_from(reader, places, time));
  TRY(reader.read_from({from.begin(), from.end()}));
  auto until = TAKE(reader.high_watermarks());
  return Scan(reader, std::move(until));
}

bool Scan::done() const {
  return std::all_of(until_.begin(), until_.end(),
                     [&](const auto& end) { return reader_->positions().at(end.first) >= end.second; });
}

Status Scan::step(const Take& take, Duration wait) {
  std::vector<Record> records;
  records.reserve(poll_records);
  reader_->poll(poll_records, poll_bytes, wait, records);
  const Instant now = io::boottime_now();
  std::optional<std::uint32_t> place;  // records come in runs of one partition
  std::int64_t end = 0;
  bool has_advanced = false;
  for (const Record& record : records) {
    if (std::exchange(place, record.place) != record.place) end = until_.at(reader_->place(record.place));
    if (record.offset >= end) continue;
    has_advanced = true;
    TRY(take(record));
  }
  if (has_advanced) progress_ = io::boottime_now();  // The time that `take` needs does not count.
  const std::string& topic = until_.begin()->first.topic;
  if (reader_->generation() != generation_)
    return Error{Code::io, fmt::format("read topic {}: records were deleted meanwhile", topic)};
  if (done() || now - progress_ < timeout_) return Ok{};
  return stalled();
}

Error Scan::stalled() const {
  constexpr std::size_t named_max = 3;
  std::vector<std::string> ranges;
  for (const auto& [place, end] : until_)
    if (const std::int64_t next = reader_->positions().at(place); next < end)
      ranges.push_back(
          fmt::format("topic {}, partition {}, offsets {} to {}", place.topic, place.partition, next, end - 1));
  if (ranges.size() > named_max) {
    const std::size_t more = ranges.size() - named_max;
    ranges.resize(named_max);
    ranges.push_back(fmt::format("and {} more", more));
  }
  const std::string problem = reader_->problem();
  const char* const guess = "the bucket may be slow, a transaction open, or a quota too small";
  return {Code::timeout,
          fmt::format("{}: not delivered within {:g} s ({}); see `edgelog status`", fmt::join(ranges, "; "),
                      static_cast<double>(to_millis(timeout_)) / 1000, problem.empty() ? guess : problem)};
}

Status Scan::finish(const Take& take, const std::atomic<bool>& stop) {
  while (!done()) {
    if (stop) return Error{Code::closed, "stopped"};
    TRY(step(take, milliseconds(100)));
  }
  return reader_->read_from({});
}

}  // namespace edgelog::streams
