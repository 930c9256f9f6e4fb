#include "erase/sink/requests.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/io/loop.h"
#include "common/text/history.h"
#include "common/text/results.h"
#include "erase/log/finder.h"
#include "lake/rows/fixed_columns.h"

namespace edgelog::connect {
namespace {

bool is_below(const std::vector<std::int64_t>& ends, const Place& place, std::int64_t offset) {
  return place.partition < std::ssize(ends) && offset < ends[static_cast<std::size_t>(place.partition)];
}

// Only with one of these can a record that was written after a request be from before it.
bool may_tell_of_the_past(const LogReader& reader, const Record& record) {
  constexpr std::array names{text::import_header, text::TimeHeaders::taken_name, text::relay_header, "edgelog.refill",
                             "edgelog.query"};
  return std::ranges::any_of(names, [&](const char* name) { return !reader.header(record, name).empty(); });
}

}  // namespace

void Requests::take(const std::string& id, lake::Request request) {
  const auto [entry, is_new] = requests_.try_emplace(id);
  lake::Request& stored = entry->second;
  if (!is_new) {
    filters_.clear();
    std::erase(by_topic_[stored.topic], &stored);
  }
  stored = std::move(request);
  std::vector<const lake::Request*>& of_its_topic = by_topic_[stored.topic];
  of_its_topic.insert(std::ranges::upper_bound(of_its_topic, stored.made, {}, &lake::Request::made), &stored);
  if (const auto filter = filters_.find(stored.topic); filter != filters_.end()) filter->second.add(stored);
  ++edition_;
}

// It lists all topics, since asking for this one by name would be a refusal in the audit trail for an older login.
// What a restore has taken from the topic stays here: it was a request all the same.
Status Requests::try_to_read_on() {
  const ops::Reader::Visit visit = [this](const ops::EventView& record) {
    if (lake::is_reply_key(record.key())) return true;
    if (auto request = lake::decode_request(record.key(), record.value(), WallMillis{record.time_ms}))
      take(std::string(record.key()), std::move(*request));
    return true;
  };
  TRY(cluster_.refresh());
  const Status read = follower_.read_on(visit);
  return read || read.error().code != Code::corrupt ? read : follower_.read_on(visit);
}

Status Requests::read_on() {
  const Instant began = io::boottime_now();
  if (began < current_until_) return Ok{};
  TRY(try_to_read_on());
  current_until_ = began + seconds(1);
  return Ok{};
}

std::span<const lake::Request* const> Requests::of_topic(const std::string& topic) const {
  const auto found = by_topic_.find(topic);
  return found == by_topic_.end() ? std::span<const lake::Request* const>() : found->second;
}

void Requests::Filter::add(const lake::Request& request) {
  const bool is_undo = request.version == lake::undo_version;
  erasures.push_back({request, {.all_rows = is_undo, .arrived_by = request.made}});
  if (eraser) eraser->add(erasures.back());
  if (is_undo) return;
  until_ms =
      std::max(until_ms.value_or(0), request.made.value() + request.results.value_or(lake::ResultSpan{}).back_ms);
  ends.resize(std::max(ends.size(), request.ends.size()));
  for (std::size_t i = 0; i < request.ends.size(); ++i) ends[i] = std::max(ends[i], request.ends[i]);
}

Requests::Filter& Requests::filter_of(const std::string& topic) {
  const auto [entry, is_new] = filters_.try_emplace(topic);
  if (is_new)
    for (const lake::Request* request : of_topic(topic)) entry->second.add(*request);
  return entry->second;
}

// It costs a fetch for each request and partition, which a sink that is past their ends never pays.
Status Requests::locate(const Place& place, std::int64_t offset, Filter& filter) {
  for (lake::Erasure& erasure : filter.erasures) {
    const lake::Request& request = erasure.request;
    if (erasure.reach.all_rows || !is_below(request.ends, place, offset) || filter.located.contains(request.id))
      continue;
    const auto found = TAKE(ops::erasing::with_reach_in_log(cluster_, place.topic, {request}));
    erasure.reach = found.front().reach;
    filter.located.insert(request.id);
    filter.eraser.reset();
  }
  return Ok{};
}

// The records are of one partition.
Status Requests::judge(const rdkafka::KafkaReader& reader, const std::vector<const Record*>& records,
                       RecordSet& covered) {
  const Place& place = reader.place(records.front()->place);
  Filter& filter = filter_of(place.topic);
  TRY(locate(place, records.front()->offset, filter));
  lake::Schema schema(lake::fixed_columns(), {});
  lake::Rows rows;
  for (const Record* record : records) {
    const std::vector<Header> held = reader.headers(*record);
    std::vector<lake::EventHeader> headers;
    for (const auto& [name, value] : held) headers.push_back({name, value});
    const lake::Event event{place.partition, record->offset, record->at_ms, record->key, record->value, headers};
    auto result = lake::result_in(event);
    // A table of history would keep the key of what the erasure itself retracts.
    if (result && result->retracted && !reader.header(*record, "edgelog.again").empty()) result->window_ms.reset();
    maker_.add(event, schema, rows, result ? &*result : nullptr);
  }
  if (!filter.eraser) filter.eraser.emplace(filter.erasures);
  const std::vector<lake::Eraser::Match> matches = filter.eraser->find(schema.columns(), rows);
  for (std::size_t i = 0; i < records.size(); ++i)
    if (matches[i] == lake::Eraser::Match::named) covered.insert(records[i]);
  return Ok{};
}

// It spares most records the parsing.
bool Requests::may_cover(const LogReader& reader, const Record& record) {
  const Place& place = reader.place(record.place);
  const Filter& filter = filter_of(place.topic);
  if (!filter.until_ms) return !filter.erasures.empty() && text::is_history(reader, record);
  return record.at_ms <= *filter.until_ms || is_below(filter.ends, place, record.offset) ||
         may_tell_of_the_past(reader, record);
}

Result<RecordSet> Requests::covered(const rdkafka::KafkaReader& reader, const std::vector<Record>& records) {
  RecordSet covered;
  if (records.empty()) return covered;
  if (const Status read = cluster_.retrying([this] { return read_on(); }); !read)
    return Error{Code::io, fmt::format("cannot tell which events were erased, which needs the right to read {}: {}",
                                       lake::erasures_topic, read.error().what)};
  if (requests_.empty()) return covered;
  std::map<std::uint32_t, std::vector<const Record*>> suspects;
  for (const Record& record : records) {
    if (may_cover(reader, record)) suspects[record.place].push_back(&record);
  }
  for (const auto& [index, of_place] : suspects) TRY(judge(reader, of_place, covered));
  return covered;
}

}  // namespace edgelog::connect
