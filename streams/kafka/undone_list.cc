#include "streams/kafka/undone_list.h"

#include <algorithm>
#include <set>

#include "common/io/loop.h"
#include "common/json/object.h"
#include "common/meter/running_counter.h"
#include "common/text/iso8601.h"
#include "common/uplink/names.h"
#include "ops/kafka/undone.h"
#include "ops/kafka/undone_entries.h"

namespace edgelog::streams {
namespace {

constexpr Duration undone_interval = seconds(1), undone_interval_after_error = seconds(10);
constexpr int undone_wait_ms = 5'000;
// Reading so many records in between is cheaper than another seek.
constexpr std::int64_t place_gap_max = 10'000;

// Asking for the topic by name would be a refusal in the audit trail while it is absent.
Result<bool> is_topic_listed(rd_kafka_t* asker, std::string_view topic) {
  const rd_kafka_metadata_t* metadata = nullptr;
  if (const auto error = rd_kafka_metadata(asker, 1, nullptr, &metadata, undone_wait_ms))
    return Error{Code::timeout, std::string("list the topics: ") + rd_kafka_err2str(error)};
  const rdkafka::Owned<const rd_kafka_metadata_t> owner(metadata);
  return std::ranges::any_of(std::span(metadata->topics, static_cast<std::size_t>(metadata->topic_cnt)),
                             [&](const auto& each) { return each.topic == topic && each.partition_cnt > 0; });
}

// All tasks of a process have one login, so one of them lists the topics for the others.
std::atomic<std::int64_t> list_absent_until{0};

// Takes the places that are not in the log out of `places`.
Result<RecordPlaces> take_expired(KafkaReader& reader, RecordPlaces& places) {
  RecordPlaces expired;
  for (auto& [place, wanted] : places) {
    const auto ends = TAKE(reader.ends(place));
    const auto is_gone = [&](const auto& each) { return each.first < ends.first || each.first >= ends.end; };
    std::ranges::copy_if(wanted, std::back_inserter(expired[place]), is_gone);
    std::erase_if(wanted, is_gone);
  }
  return expired;
}

// Reads the places from `next` on that lie close together, and moves `next` behind them.
Status fetch_run(KafkaReader& reader, const Place& place, const RecordPlaces::mapped_type& wanted, std::size_t& next,
                 const Scan::Take& take, const std::atomic<bool>& stop) {
  const std::int64_t from = wanted[next++].first;
  while (next < wanted.size() && wanted[next].first - wanted[next - 1].first <= place_gap_max) ++next;
  auto scan = TAKE(Scan::between(reader, {{place, from}}, {{place, wanted[next - 1].first + 1}}));
  return scan.finish(take, stop);
}

// The console moves a new replacement to its jump.
Range time_of_jump(const meter::Replacement& one) { return {one.at_ms, one.at_ms + 1}; }

// Version 0.10 stored the time as it was entered, and the replacement has counted at a jump near that.
Range possible_times_of_jump(const meter::Replacement& one) {
  const Millis reach = one.old_last && one.new_first ? meter::replacement_reach_ms : meter::vague_replacement_reach_ms;
  return {one.at_ms - reach, one.at_ms + reach + 1};
}

}  // namespace

void ErasedOffsets::add(std::int64_t offset, Millis timestamp, std::int64_t entry) {
  entries_.try_emplace({offset, timestamp}, entry);
  last_ = std::max(last_, offset);
}

std::int64_t ErasedOffsets::look_up(std::int64_t offset, Millis timestamp) const {
  const auto found = entries_.find({offset, timestamp});
  return found == entries_.end() ? no_entry : found->second;
}

bool UndoneList::concerns(const std::string& topic) const {
  return topic == query_.to || std::ranges::count(query_.sources, topic, &Source::topic) > 0 ||
         std::ranges::count(query_.tables, topic, &TableSpec::topic) > 0 || topic == ops::tables_topic_of(query_.name);
}

// A record has all replacements of its meter, so only the record before it tells which were added or taken back.
void UndoneList::take_replacements(const Record& record, const ops::ListedReplacements& listed) {
  if (query_.silence == 0) return;
  auto& entries = replacements_[std::string(*record.key)];
  entries.erase(entries.lower_bound(record.offset), entries.end());  // The list may be read again.
  const auto note_difference = [&](const ops::ListedReplacements& all, const meter::Replacements& except, auto times) {
    for (const meter::Replacement& one : all.replaced)
      if (std::ranges::count(except, one) == 0 && text::is_calendar_time(one.at_ms))
        changes_.push_back({record.offset, Change::Kind::replacement, all.topic, times(one)});
  };
  const ops::ListedReplacements former = entries.empty() ? ops::ListedReplacements{} : entries.rbegin()->second;
  note_difference(listed, former.replaced, time_of_jump);
  note_difference(former, listed.replaced, possible_times_of_jump);
  entries.emplace(record.offset, listed);
}

std::span<const meter::Replacement> UndoneList::replacements_before(std::int64_t entry, const ops::Meter& meter) const {
  if (replacements_.empty()) return {};
  const auto entries = replacements_.find(ops::replacements_key(meter));
  if (entries == replacements_.end()) return {};
  const auto next = entries->second.lower_bound(entry);
  if (next == entries->second.begin()) return {};
  return std::prev(next)->second.replaced;
}

void UndoneList::take_recomputation(const Record& record) {
  recomputation_.reset();
  if (auto request = ops::parse_recompute_request(record.value.value_or("")))
    recomputation_ = {record.offset, std::move(*request)};
}

void UndoneList::take_expiry_mark(const Record& record) {
  const auto mark = json::Object::parse(record.value.value_or(""));
  results_expired_until_ = mark && mark->integer("until_ms") > 0 ? mark->integer("until_ms") : no_time;
}

void UndoneList::take_move(const Record& record) {
  const std::string topic(record.key->substr(ops::moved_prefix.size()));
  moves_.erase(topic);
  auto moved = ops::parse_moved_topic(record.value.value_or(""));
  if (moved && std::ranges::count(query_.sources, topic, &Source::topic) > 0) moves_[topic] = std::move(*moved);
}

Millis UndoneList::moved_in_lake_until(const std::string& topic) const {
  const auto found = moves_.find(topic);
  return found != moves_.end() && found->second.is_in_lake ? found->second.until_ms : no_time;
}

bool UndoneList::starts_latest() const {
  constexpr Millis move_max = 7 * 86'400'000;
  const auto has_just_moved = [this](const auto& each) {
    return std::ranges::contains(each.second.queries, query_.name) &&
           io::wall_now().value() - each.second.until_ms < move_max;
  };
  return query_.start_latest && std::ranges::none_of(moves_, has_just_moved);
}

void UndoneList::take(const Record& record) {
  using enum ops::UndoneEntry::Kind;
  if (record.key.value_or("").starts_with(ops::moved_prefix)) return take_move(record);
  if (record.key == ops::recompute_key(query_.name)) return take_recomputation(record);
  if (record.key == ops::expiry_mark_prefix + query_.to) return take_expiry_mark(record);
  if (const auto listed = ops::parse_replacements(record.key.value_or(""), record.value.value_or("")))
    return take_replacements(record, *listed);
  const ops::UndoneEntry entry = ops::parse_undone_entry(record.key.value_or(""), record.value.value_or(""));
  has_replays_ |= entry.kind == replay && record.key->find(query_.name) != std::string_view::npos;
  if (entry.kind == import)
    imports_.try_emplace(static_cast<std::uint32_t>(entry.producer), record.offset);
  else if (!concerns(entry.topic))
    return;
  const auto kind = entry.kind == import ? Change::Kind::import : Change::Kind::erasure;
  Change change{record.offset, kind, entry.topic, {std::max<Millis>(entry.from_ms, 0), entry.to_ms}};
  for (const ops::ErasedPlace& each : entry.places) {
    const Place place{entry.topic, static_cast<std::int32_t>(each.partition)};
    erased_[place].add(each.offset, each.time_ms, record.offset);
    change.places[place].emplace_back(each.offset, each.time_ms);
  }
  if (!entry.changes_results()) return;
  changes_.push_back(std::move(change));
}

// A client of its own for each task would cost threads and connections, so it has one only while it reads.
Status UndoneList::read_if_grown(rd_kafka_t* asker, const std::atomic<bool>& stop) {
  const Place place{name, 0};
  const auto ends = TAKE(rdkafka::list_offsets(asker, {place}, RD_KAFKA_OFFSET_END, undone_wait_ms));
  if (ends.at(place) == position()) return Ok{};
  const auto reader = TAKE(open_reader(kafka_, query_));
  Status read = topic_.read_on(*reader, [this](const Record& record) { take(record); }, stop);
  return read || read.error().code != Code::denied ? read : Ok{};
}

Status UndoneList::read_on(rd_kafka_t* asker, const std::atomic<bool>& stop) {
  next_read_ = io::boottime_now() + undone_interval;
  if (!exists_) {
    const auto is_listed = TAKE(is_topic_listed(asker, name));
    if (!is_listed) list_absent_until = next_read_.value();
    if (!is_listed) return Ok{};
  }
  Status read = read_if_grown(asker, stop);
  exists_ = static_cast<bool>(read);
  return read;
}

void UndoneList::follow(rd_kafka_t* asker, const std::atomic<bool>& stop) {
  const Instant now = io::boottime_now();
  if (now < next_read_ || (!exists_ && now.value() < list_absent_until)) return;
  if (!read_on(asker, stop)) next_read_ = io::boottime_now() + undone_interval_after_error;
}

std::vector<UndoneList::Change> UndoneList::take_changes() {
  std::vector<Change> changes = std::exchange(changes_, {});
  std::erase_if(changes, [&](const Change& change) { return change.entry >= position(); });  // They come again.
  return changes;
}

std::int64_t UndoneList::entry_that_hides(const KafkaReader& reader, const Record& record) const {
  const auto found = erased_.find(reader.place(record.place));
  return found == erased_.end() ? no_entry : found->second.entry_of(record.offset, record.at_ms);
}

std::int64_t UndoneList::entry_of_import(std::string_view id) {
  if (id != last_id_) {
    last_id_ = id;
    last_bits_ = static_cast<std::uint32_t>(uplink::sha256_prefix(last_id_));
  }
  const auto found = imports_.find(last_bits_);
  return found == imports_.end() ? no_entry : found->second;
}

Result<RecordPlaces> fetch_places(const Assignment& task, RecordPlaces places,
                                  const std::function<Status(const Place&, const Event&)>& take,
                                  const std::atomic<bool>& stop) {
  if (places.empty()) return places;
  const auto reader = TAKE(open_reader(task.environment.kafka, task.query));
  auto missing = take_expired(*reader, places);
  TRY(missing);
  for (const auto& partition : places) {
    std::set<std::pair<std::int64_t, Millis>> unseen(partition.second.begin(), partition.second.end());
    const Scan::Take take_if_wanted = [&](const Record& record) -> Status {
      if (unseen.erase({record.offset, record.at_ms}) == 0) return Ok{};
      return take(partition.first, event_of(task.query, *reader, record));
    };
    for (std::size_t next = 0; next < partition.second.size();)
      TRY(fetch_run(*reader, partition.first, partition.second, next, take_if_wanted, stop));
    std::ranges::copy(unseen, std::back_inserter((*missing)[partition.first]));
  }
  return missing;
}

}  // namespace edgelog::streams
