#include "lake/writer/side_reader.h"

#include <fmt/format.h>

#include "common/io/loop.h"
#include "common/refill/lost_reads.h"

namespace edgelog::lake {
namespace {

constexpr Duration side_timeout = seconds(30);

}  // namespace

std::uint64_t hash_of(const rdkafka::Record& record) {
  return record_hash(record.at_ms, record.key.value_or(""), record.value.value_or(""));
}

Result<SideReader> SideReader::open(rdkafka::KafkaSettings kafka, const std::atomic<bool>& stop) {
  // It never waits for new records, and its questions queue behind a fetch. It wants one batch of most partitions.
  kafka.properties.emplace_back("fetch.wait.max.ms", "10");
  kafka.properties.emplace_back("max.partition.fetch.bytes", "65536");
  auto reader = TAKE(rdkafka::KafkaReader::open_alone(kafka));
  return SideReader(std::move(reader), stop);
}

Result<std::map<std::int32_t, rdkafka::Ends>> SideReader::ends(const std::string& topic) {
  const auto places = TAKE(reader_->partitions(topic));
  const auto firsts = TAKE(reader_->offsets_at(places, RD_KAFKA_OFFSET_BEGINNING));
  const auto lasts = TAKE(reader_->offsets_at(places, RD_KAFKA_OFFSET_END));
  std::map<std::int32_t, rdkafka::Ends> ends;
  for (const rdkafka::Place& place : places) ends[place.partition] = {firsts.at(place), lasts.at(place)};
  return ends;
}

Result<rdkafka::Positions> SideReader::high_watermarks(const std::string& topic) {
  const auto committed = TAKE(ends(topic));
  Spans spans;
  for (const auto& [partition, range] : committed) spans[partition] = {range.end, range.end};
  TRY(read_on(topic, spans));
  auto marks = reader_->high_watermarks();
  TRY(reader_->read_from({}));
  return marks;
}

Result<std::map<std::int32_t, LogFacts>> SideReader::facts(const std::string& topic, const TablePositions& positions) {
  const auto all_ends = TAKE(ends(topic));
  std::map<std::int32_t, LogFacts> facts;
  Spans last_records;
  for (const auto& [partition, range] : all_ends) {
    const Position stored = positions.contains(partition) ? positions.at(partition) : Position{};
    const auto epoch = TAKE(reader_->leader_epoch({topic, partition}));
    const auto fork =
        TAKE(stored.epoch < 0 || stored.epoch == epoch ? Result<std::int64_t>(-1)
                                                       : reader_->went_back_to({topic, partition}, stored.epoch));
    facts[partition] = {range.first, range.end, epoch, fork, std::nullopt};
    if (stored.last >= range.first && stored.last < range.end) last_records[partition] = {stored.last, stored.last + 1};
  }
  TRY(read(topic, last_records, [&](std::int32_t partition, const rdkafka::Record& record) {
    // A refill may bring the same event to the same offset, behind other records than before.
    const std::int64_t fork = facts[partition].fork;
    const bool is_refilled = fork >= 0 && record.offset >= fork && refill::may_come_again(*reader_, record);
    facts[partition].same_record = !is_refilled && hash_of(record) == positions.at(partition).hash;
  }));
  return facts;
}

Result<Reach> SideReader::reach_of(const Request& request) {
  constexpr std::int64_t markers_max = 100;  // Fences and transaction markers may precede the first record.
  const auto all_ends = TAKE(ends(request.topic));
  const auto marks = TAKE(high_watermarks(request.topic));
  std::map<std::int32_t, LandmarkFacts> facts;
  Spans firsts, lasts, oldest;
  for (const auto& [partition, range] : all_ends) {
    const auto mark = marks.find({request.topic, partition});
    facts[partition] = {range.first, mark == marks.end() ? range.end : mark->second};
    for (const auto& [landmarks, spans] :
         {std::pair(&request.first_records, &firsts), std::pair(&request.last_records, &lasts)})
      if (const auto at = landmarks->find(partition);
          at != landmarks->end() && at->second.offset >= range.first && at->second.offset < range.end)
        (*spans)[partition] = {at->second.offset, at->second.offset + 1};
    if (!request.last_records.contains(partition) && range.first < range.end)
      oldest[partition] = {range.first, std::min(range.end, range.first + markers_max)};
  }
  TRY(read(request.topic, firsts, [&](std::int32_t partition, const rdkafka::Record& record) {
    facts[partition].same_first =
        static_cast<std::uint32_t>(hash_of(record)) == request.first_records.at(partition).hash;
  }));
  TRY(read(request.topic, lasts, [&](std::int32_t partition, const rdkafka::Record& record) {
    facts[partition].same_last = static_cast<std::uint32_t>(hash_of(record)) == request.last_records.at(partition).hash;
  }));
  TRY(read(request.topic, oldest, [&](std::int32_t partition, const rdkafka::Record& record) {
    if (!facts[partition].oldest) facts[partition].oldest = WallMillis{record.at_ms};
  }));
  Reach reach = reach_in_log(request, facts);
  if (!reach.ends.empty() || reach.arrived_by) return reach;
  // Other first records than the request's mean a later topic, unless a restore has brought back an earlier one.
  for (const auto& [partition, range] : all_ends) {
    const auto restored_end = TAKE(reader_->went_back_to({request.topic, partition}, 0));
    if (restored_end > 0) return Reach{.arrived_by = request.made};
  }
  return reach;
}

Status SideReader::read_on(const std::string& topic, const Spans& spans) {
  std::vector<std::pair<rdkafka::Place, std::int64_t>> from;
  for (const auto& [partition, span] : spans) from.push_back({{topic, partition}, span.first});
  return reader_->read_from(from);
}

Status SideReader::read(const std::string& topic, Spans spans,
                        const std::function<void(std::int32_t, const rdkafka::Record&)>& visit) {
  if (spans.empty()) return Ok{};
  TRY(read_on(topic, spans));
  const std::uint64_t generation = reader_->generation();
  for (Instant heard = io::boottime_now(); !spans.empty();) {
    if (*stop_ || generation != reader_->generation() || io::boottime_now() - heard > side_timeout) {
      TRY(reader_->read_from({}));
      return Error{Code::timeout,
                   fmt::format("the records of topic {} cannot be fetched. {}", topic, reader_->problem())};
    }
    std::vector<rdkafka::Record> records;
    reader_->poll(1000, 1 << 20, milliseconds(100), records);
    for (const rdkafka::Record& record : records) {
      const auto span = spans.find(reader_->place(record.place).partition);
      if (span == spans.end() || record.offset < span->second.first || record.offset >= span->second.second) continue;
      visit(span->first, record);
      heard = io::boottime_now();
    }
    std::erase_if(spans,
                  [&](const auto& span) { return reader_->positions().at({topic, span.first}) >= span.second.second; });
  }
  return reader_->read_from({});
}

}  // namespace edgelog::lake
