#include "erase/log/finder.h"

#include <algorithm>
#include <numeric>

#include "common/text/base64.h"
#include "common/text/event_columns.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"
#include "erase/log/message_time.h"
#include "erase/request/followed_field.h"
#include "erase/request/versions.h"
#include "lake/iceberg/table.h"
#include "lake/reader/archive.h"
#include "lake/reader/lost_places.h"
#include "lake/rows/fixed_columns.h"
#include "lake/scan/record_maker.h"
#include "ops/kafka/topics.h"
#include "ops/model/losses.h"
#include "ops/model/object.h"

namespace edgelog::ops::erasing {
namespace {

// The event in a dead letter (docs/internals/formats.md). A message that a mapping has refused has no topic yet.
struct Refused {
  std::string topic, key, value;
  std::string time_ms = {};  // the device's, if only the message tells it
  bool is_undated = false;   // It may tell one that could not be read.
};

Refused refused_in(const std::string& letters, const EventView& letter, json::Reader& reader) {
  Refused refused{std::string(letter.header("__connect.errors.topic")), std::string(letter.key()),
                  std::string(letter.value())};
  if (letters != uplink::dead_letter_topic) return refused;
  const Object told = Object::parse(reader, letter.value());
  const auto whole = [&](const char* name) { return told.text(name, json::Object::no_limit); };
  if (told.has("query")) return {told.text("topic"), whole("key"), whole("value")};
  if (told.has("payload")) refused.value = whole("payload");
  if (told.has("payload_base64")) refused.value = text::from_base64(whole("payload_base64")).value_or("");
  if (told.has("stream")) return {told.text("stream"), refused.key, refused.value};  // It has the event's headers.
  const auto time_ms = time_in_message(refused.value, letter.time_ms, reader);
  if (time_ms) refused.time_ms = std::to_string(*time_ms);
  refused.is_undated = !time_ms && may_state_time(refused.value, letter.time_ms);
  return refused;
}

Reader unfiltered_reader(Cluster& cluster) {
  Reader reader(cluster, Reader::Isolation::uncommitted);
  reader.share(TakenBack());
  return reader;
}

Result<bool> has_landmark(Cluster& cluster, const std::string& topic, const Range& log,
                          const lake::Landmark& landmark) {
  if (landmark.offset < log.from || landmark.offset >= log.to) return false;
  bool is_same = false;
  const Reader::Visit compare = [&](const EventView& event) {
    is_same = static_cast<std::uint32_t>(lake::record_hash(event.time_ms, event.key(), event.value())) == landmark.hash;
    return true;
  };
  Reader reader = unfiltered_reader(cluster);
  for (Range range{log.partition, landmark.offset, landmark.offset + 1}; range.size() > 0;)
    TRY(reader.read_retrying(topic, range, compare));
  return is_same;
}

Result<lake::Reach> reach_of(Cluster& cluster, const lake::Request& request, const std::vector<Range>& log) {
  lake::Reach reach{.ends = std::vector<std::int64_t>(request.ends.size()), .arrived_by = request.made};
  for (const auto& [partition, landmark] : request.last_records) {
    const auto index = static_cast<std::size_t>(partition);
    if (index >= std::min(log.size(), request.ends.size())) continue;
    const auto is_same = TAKE(has_landmark(cluster, request.topic, log[index], landmark));
    if (is_same) reach.ends[index] = request.ends[index];
  }
  return reach;
}

}  // namespace

bool may_name_records_of(const std::string& topic, const lake::Request& request) {
  return request.topic == topic || (!request.replaced && is_dead_letter_topic(topic));
}

std::vector<lake::Request> requests_for(const std::string& topic, const std::vector<lake::Request>& all) {
  std::vector<lake::Request> requests;
  for (const lake::Request& request : all)
    if (may_name_records_of(topic, request)) requests.push_back(request);
  return requests;
}

Result<std::vector<lake::Erasure>> with_reach_in_log(Cluster& cluster, const std::string& topic,
                                                     const std::vector<lake::Request>& requests) {
  const auto log = TAKE(whole_log(cluster, topic));
  std::vector<lake::Erasure> erasures;
  for (const lake::Request& request : requests) {
    const auto reach = TAKE(reach_of(cluster, request, request.topic == topic ? log : std::vector<Range>()));
    erasures.push_back({request, reach});
  }
  return erasures;
}

Result<std::vector<Range>> whole_log(Cluster& cluster, const std::string& topic) {
  std::vector<Range> ranges;
  const auto list_ranges = [&]() -> Status {
    const auto found = TAKE(cluster.topic(topic));
    std::vector<Topic> topics{found};
    add_offsets(cluster, topics);
    ranges.clear();
    for (const Partition& partition : topics[0].partitions) {
      if (partition.events() < 0) return Error{Code::timeout, "a partition of " + topic + " is offline"};
      ranges.push_back({partition.index, partition.start, partition.end});
    }
    return Ok{};
  };
  TRY(cluster.retrying(list_ranges));
  return ranges;
}

Finder::Finder(const ClusterOptions& login, std::string topic, const std::vector<lake::Erasure>& erasures)
    : Finder(TakenBack(login), std::move(topic), erasures) {}

Finder::Finder(TakenBack taken_back, std::string topic, const std::vector<lake::Erasure>& erasures)
    : topic_(std::move(topic)), taken_back_(std::move(taken_back)) {
  for (const lake::Erasure& erasure : erasures) add(erasure);
}

void Finder::add(const lake::Erasure& erasure) {
  erasures_.push_back(erasure);
  topics_with_requests_.insert(erasure.request.topic);
  for (auto& [origin, eraser] : erasers_)
    if (is_for(origin, erasure.request)) eraser.add(erasure);
}

// Letters of topics without a request share one origin, so that there are no more origins than requests.
Finder::Origin& Finder::origin_named(const std::string& topic) {
  const std::string& name = topic.empty() || topics_with_requests_.contains(topic) ? topic : topic_;
  if (const auto found = origins_.find(name); found != origins_.end()) return found->second;
  return origins_.emplace(name, Origin{lake::Schema(lake::fixed_columns(), {})}).first->second;
}

// A result's column is no field of a device's message.
bool Finder::is_for(const std::string& origin, const lake::Request& request) const {
  return request.topic == origin || request.topic == topic_ ||
         (origin.empty() && std::ranges::none_of(request.conditions, lake::is_followed));
}

lake::Eraser& Finder::eraser_for(const std::string& origin) {
  const auto [entry, is_new] = erasers_.try_emplace(origin, std::vector<lake::Erasure>());
  if (is_new)
    for (const lake::Erasure& erasure : erasures_)
      if (is_for(origin, erasure.request)) entry->second.add(erasure);
  return entry->second;
}

void Finder::add(const EventView& record) {
  std::vector<lake::EventHeader> headers;
  record::HeaderReader reader(record.record);
  for (record::HeaderView header; reader.next(header);)
    headers.push_back({header.key, header.value ? std::optional(as_text(*header.value)) : std::nullopt});
  lake::Event event{record.partition.value(), record.offset, record.time_ms, {}, {}, headers};
  if (record.record.key) event.key = record.key();
  if (record.record.value) event.value = record.value();
  Refused refused{topic_, {}, {}};
  if (is_dead_letter_topic(topic_)) {
    refused = refused_in(topic_, record, json_);
    event.key = refused.key;
    event.value = refused.value;
  }
  if (!refused.time_ms.empty()) {
    headers.insert(headers.end(),
                   {{text::TimeHeaders::clock_name, "ok"}, {text::TimeHeaders::time_name, refused.time_ms}});
    event.headers = headers;
  }
  Origin& origin = origin_named(refused.topic);
  const auto result = record.from_agent ? std::nullopt : lake::result_in(event);
  maker_.add(event, origin.schema, origin.rows, result ? &*result : nullptr);
  origin.candidates.push_back(
      {{record.partition, record.offset, record.time_ms, record.producer}, refused.topic.empty(), refused.is_undated});
}

std::vector<Finder::Candidate> Finder::candidates_in(const lake::Rows& rows, AllLostRows lost, std::int64_t stored_ms) {
  std::vector<Candidate> candidates;
  candidates.reserve(rows.count);
  for (std::size_t row = 0; row < rows.count; ++row) {
    const RecordPlace place{
        PartitionIndex{static_cast<std::int32_t>(rows.cell(lake::fixed::partition, row).value_or(0))},
        rows.cell(lake::fixed::offset, row).value_or(0),
        rows.cell(lake::fixed::arrival_time, row).value_or(-1000) / 1000};
    candidates.push_back(
        {.place = place, .is_lost = is_lost(range_of_row(lost, {place.partition.value(), place.offset, stored_ms}))});
  }
  return candidates;
}

// An undo opens the letters of a replay again, and a replacement erases nobody.
Result<std::set<std::size_t>> Finder::covered_rows(const lake::Eraser& eraser, const lake::Columns& columns,
                                                   const lake::Rows& rows, const std::vector<Candidate>& candidates) {
  std::set<std::size_t> covered;
  for (const auto& [row, request] : eraser.namings()) {
    if (candidates[row].is_message && request->topic != topic_) {
      const auto is_its =
          TAKE(devices_ ? devices_->writes(lake::key_of(rows, row), request->topic) : Result<bool>(false));
      if (!is_its) continue;
    }
    covered.insert(row);
    if (request->version != lake::undo_version && !request->replaced) add_letter_of(columns, rows, row, found_.letters);
  }
  return covered;
}

Result<bool> Finder::is_hidden(const Candidate& candidate) const {
  const std::string list = candidate.is_lost ? lost_places_topic(topic_) : topic_;
  const auto& [partition, offset, time_ms, producer] = candidate.place;
  const auto may_be_hidden = TAKE(taken_back_.may_have(
      list, {{partition.value(), partition.value()}, {offset, offset}, {producer.value(), producer.value()}}));
  return may_be_hidden && taken_back_.has(list, candidate.place);
}

void Finder::note_shown(const Candidate& candidate, std::string key) {
  constexpr std::size_t keys_max = 5;
  const ErasedPlace place{candidate.place.partition.value(), candidate.place.offset, candidate.place.time_ms};
  (candidate.is_lost ? found_.shown_lost : found_.shown).insert(place);
  if (candidate.is_undated) found_.undated.insert(place);
  if (found_.keys.size() < keys_max && std::ranges::count(found_.keys, key) == 0) found_.keys.push_back(std::move(key));
}

Status Finder::judge(lake::Eraser& eraser, const lake::Columns& columns, const lake::Rows& rows,
                     const std::vector<Candidate>& candidates) {
  constexpr std::size_t fields_max = 10'000;
  found_.searched += std::ssize(candidates);
  for (const lake::Column& column : columns)
    if (found_.fields.size() < fields_max)
      found_.fields.insert({text::lower_case(column.name), text::lower_case(column.field)});
  const std::vector<lake::Eraser::Match> matches = eraser.find(columns, rows);
  const auto covered = TAKE(covered_rows(eraser, columns, rows, candidates));
  found_.named += std::ssize(covered);
  if (!covered.empty()) found_.hashes.insert(eraser.met_hashes().begin(), eraser.met_hashes().end());
  for (std::size_t row = 0; row < rows.count; ++row) {
    if (matches[row] == lake::Eraser::Match::none) continue;
    const auto is_gone = TAKE(is_hidden(candidates[row]));
    if (is_gone) continue;
    if (covered.contains(row))
      note_shown(candidates[row], lake::key_of(rows, row));
    else
      ++(matches[row] == lake::Eraser::Match::named ? found_.foreign : found_.loose);
  }
  return Ok{};
}

Status Finder::judge_waiting() {
  for (const auto& [name, origin] : std::exchange(origins_, {}))
    TRY(judge(eraser_for(name), origin.schema.columns(), origin.rows, origin.candidates));
  return Ok{};
}

Status Finder::search_log(Cluster& cluster, std::vector<Range>& ranges, const std::function<bool()>& goes_on) {
  devices_.emplace(cluster);
  Reader reader = unfiltered_reader(cluster);
  const Reader::Visit visit = [this](const EventView& record) {
    add(record);
    return true;
  };
  for (Range& range : ranges)
    while (range.size() > 0 && goes_on()) {
      TRY(reader.read_retrying(topic_, range, visit));
      TRY(judge_waiting());
    }
  return Ok{};
}

Status Finder::search_late_rows(Cluster& cluster) {
  lake::Selection earlier{.to_ms = 0, .clock = lake::Selection::Clock::arrival_time};
  for (const lake::Erasure& erasure : erasures_)
    if (erasure.request.version < lake::undo_version)
      earlier.to_ms = std::max(earlier.to_ms, erasure.request.made.value() + 1);
  const auto archive = TAKE(Archive::open(cluster, topic_, earlier, Prefer::lake));
  if (!archive.has_table() && archive.missing())
    return Error{Code::timeout, "the lake of " + topic_ + " does not answer"};
  std::vector<std::size_t> columns(archive.columns().size());
  std::iota(columns.begin(), columns.end(), 0);
  lake::Eraser& eraser = eraser_for(topic_);
  for (const lake::DataFile& file : archive.files()) {
    const auto pieces = TAKE(archive.pieces(file));
    for (const lake::Piece& piece : pieces) {
      const auto rows = TAKE(archive.read(piece, columns));
      TRY(judge(eraser, archive.columns(), rows, candidates_in(rows, archive.lost_rows(), lake::stored_ms_of(file))));
    }
  }
  return Ok{};
}

}  // namespace edgelog::ops::erasing
