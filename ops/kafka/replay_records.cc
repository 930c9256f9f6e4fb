#include "ops/kafka/replay_records.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "common/base/hash.h"
#include "common/json/builder.h"
#include "common/text/numbers.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/topics.h"
#include "ops/kafka/workers.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

constexpr std::array replay_kind_names{"query", "sink", "mapping"};
constexpr std::array replay_failure_names{"missing", "rejected", "too_late", "unsupported", "not_read", "ignored"};

json::Builder replay_record(const ReplayReader& reader, std::int64_t id) {
  json::Builder record;
  record.integer("v", 1).text("kind", name_of(reader.kind)).text("name", reader.name).integer("id", id);
  return record;
}

std::string replay_key(const ReplayReader& reader, std::int64_t id, std::string_view last) {
  return fmt::format("{}{}/{}/{}/{}", replay_prefix, name_of(reader.kind), reader.name, id, last);
}

std::optional<ReplayReader> replay_reader_in(const Object& told) {
  const auto* const kind = std::ranges::find(replay_kind_names, told.text("kind"));
  if (kind == replay_kind_names.end() || told.count("id") <= 0) return std::nullopt;
  return ReplayReader{static_cast<ReplayReader::Kind>(kind - replay_kind_names.begin()), told.text("name")};
}

void append_replay_place(std::vector<std::string>& numbers, const ReplayPlace& place) {
  for (const std::int64_t number : {place.partition, place.offset, place.time_ms})
    numbers.push_back(std::to_string(number));
}

std::set<ReplayPlace> replay_places_in(const Object& told, std::string_view member) {
  const auto numbers = told.array(member, replay_places_max * 3);
  const auto number = [&](std::size_t index) { return text::number_in<std::int64_t>(numbers[index].raw); };
  std::set<ReplayPlace> places;
  for (std::size_t i = 0; i + 2 < numbers.size(); i += 3) places.insert({number(i), number(i + 1), number(i + 2)});
  return places;
}

// Offsets that lie this close are read in one pass.
Range next_run(OffsetsInTopic::const_iterator& next, OffsetsInTopic::const_iterator end) {
  constexpr std::int64_t distance_max = 1000;
  Range run{PartitionIndex{static_cast<std::int32_t>(next->first)}, next->second, next->second + 1};
  for (const std::int64_t partition = next->first;
       next != end && next->first == partition && next->second < run.to + distance_max; ++next)
    run.to = next->second + 1;
  return run;
}

}  // namespace

std::string_view name_of(ReplayReader::Kind kind) { return replay_kind_names.at(static_cast<std::size_t>(kind)); }

void ReplayRequests::take(const EventView& record) {
  if (!record.key().starts_with(replay_prefix)) return;
  const Object told = Object::parse(json_, record.value());
  const auto reader = replay_reader_in(told);
  if (!reader || told.count("after") < newest(*reader) || told.count("id") <= told.count("after")) return;
  by_reader_[*reader].push_back({*reader, told.count("id"), told.text("topic"), replay_places_in(told, "places")});
}

const std::vector<ReplayRequest>& ReplayRequests::of(const ReplayReader& reader) const {
  static const std::vector<ReplayRequest> none;
  const auto found = by_reader_.find(reader);
  return found == by_reader_.end() ? none : found->second;
}

void ReplayAnswers::take(const EventView& record) {
  if (!record.key().starts_with(replay_prefix)) return;
  const Object told = Object::parse(json_, record.value());
  const auto reader = replay_reader_in(told);
  if (!reader) return;
  ReplayAnswer& answer = by_reader_[*reader][told.count("id")];
  if (told.is_true("confirmed")) {
    answer.is_confirmed = true;
    return;
  }
  ReplayOutcome outcome{{}, std::max<std::int64_t>(told.count("muted_alarms"), 0)};
  for (std::size_t i = 0; i < replay_failure_names.size(); ++i)
    for (const ReplayPlace& place : replay_places_in(told, replay_failure_names.at(i)))
      outcome.failures[place] = static_cast<ReplayFailure>(i);
  answer.outcome = std::move(outcome);
  answer.at_ms = told.count("at_ms");
}

const std::map<std::int64_t, ReplayAnswer>& ReplayAnswers::of(const ReplayReader& reader) const {
  static const std::map<std::int64_t, ReplayAnswer> none;
  const auto found = by_reader_.find(reader);
  return found == by_reader_.end() ? none : found->second;
}

// Each record has a key of its own, or compaction could put a void request in the place of one that counts.
Status write_replay_request(Cluster& cluster, const ReplayRequest& request, std::int64_t after) {
  ASSERT(request.places.size() <= replay_places_max && request.id > after);
  TRY(ensure_table(cluster, undone_topic));
  std::vector<std::string> numbers;
  for (const ReplayPlace& place : request.places) append_replay_place(numbers, place);
  json::Builder value = replay_record(request.reader, request.id);
  value.integer("after", after).text("topic", request.topic).array("places", numbers);
  const std::string writer_id = fmt::format("{} {} {}", this_host(), ::getpid(), value.json());
  TableWriter writer(cluster, undone_topic);
  writer.put(replay_key(request.reader, request.id, fmt::format("{:016x}", fnv1a(writer_id))), value.json());
  return writer.flush();
}

Status write_replay_outcome(Cluster& cluster, const ReplayRequest& request, const ReplayOutcome& outcome) {
  std::map<ReplayFailure, std::vector<std::string>> failed;
  for (const auto& [place, failure] : outcome.failures) append_replay_place(failed[failure], place);
  json::Builder value = replay_record(request.reader, request.id);
  value.integer("at_ms", io::wall_now().value()).integer("muted_alarms", outcome.muted_alarms);
  for (const auto& [failure, numbers] : failed)
    value.array(replay_failure_names.at(static_cast<std::size_t>(failure)), numbers);
  return put_worker_record(cluster, replay_key(request.reader, request.id, "outcome"), value.json());
}

Status confirm_replay(Cluster& cluster, const ReplayReader& reader, std::int64_t id) {
  return put_worker_record(cluster, replay_key(reader, id, "confirmed"),
                           replay_record(reader, id).boolean("confirmed", true).json());
}

Status visit_offsets(Cluster& cluster, const std::string& topic, const OffsetsInTopic& offsets,
                     const std::function<Status(const EventView&)>& visit) {
  if (const auto found = cluster.topic(topic); !found)
    return found.error().code == Code::not_found ? Status(Ok{}) : found.error();
  const auto ends = TAKE(offsets_at(cluster, topic, at_end));
  Status visited = Ok{};
  const Reader::Visit take = [&](const EventView& record) {
    if (offsets.contains({record.partition.value(), record.offset})) visited = visit(record);
    return static_cast<bool>(visited);
  };
  Reader reader(cluster);
  for (auto next = offsets.lower_bound({0, 0}); next != offsets.end() && next->first < std::ssize(ends);) {
    Range run = next_run(next, offsets.end());
    run.to = std::min(run.to, ends[static_cast<std::size_t>(run.partition.value())]);
    while (visited && run.size() > 0) TRY(reader.read_retrying(topic, run, take));
  }
  return visited;
}

}  // namespace edgelog::ops
