#include "connect/sink/listed_records.h"

#include <fmt/format.h>

#include <algorithm>

#include "connect/sink/record_time.h"
#include "connect/sink/results.h"

namespace edgelog::connect {
namespace {

// Waits until the reader has passed `position`, and returns its new one.
Result<std::int64_t> read_on(LogReader& reader, const Place& place, std::int64_t position,
                             const std::function<bool()>& going_on, std::vector<Record>& records) {
  constexpr int polls_max = 100;
  const std::uint64_t generation = reader.generation();
  for (int polls = 0; polls < polls_max && going_on(); ++polls) {
    reader.poll(1'000, 8 << 20, milliseconds(200), records);
    if (generation != reader.generation()) return Error{Code::closed, "the partitions have changed"};
    if (const std::int64_t now = reader.positions().at(place); now > position) return now;
  }
  return Error{Code::timeout, fmt::format("{}-{}: offset {} cannot be fetched. {}", place.topic, place.partition,
                                          position, reader.problem())};
}

class ListedFetcher {
 public:
  ListedFetcher(LogReader& reader, const Fetch& fetch) : reader_(reader), fetch_(fetch) {}
  Result<Fetched> run();

 private:
  bool is_replaced_by(const Record& earlier, const Record& later) const;
  void take(Record record);
  std::optional<std::int64_t> next_wanted(std::int64_t position) const;

  LogReader& reader_;
  const Fetch& fetch_;
  Fetched fetched_;
  std::multimap<std::optional<std::string_view>, std::size_t> replaceable_;  // indexes in fetched_.records, by key
};

// Both have the same key. A reading that was only delivered later replaces nothing.
bool ListedFetcher::is_replaced_by(const Record& earlier, const Record& later) const {
  const auto old_result = window_result_of(reader_, earlier), result = window_result_of(reader_, later);
  if (fetch_.replaces == Replaces::results)
    return result && result->row == 0 && result->window_ms == old_result->window_ms &&
           result->query == old_result->query;
  if (result && old_result) return result->window_ms >= old_result->window_ms;
  const RecordTime time = time_of_record(reader_, later);
  const bool is_older = later.value && time.may_be_late() && time.event_ms < time_of_record(reader_, earlier).event_ms;
  return !is_older && !is_imported(reader_, later);
}

void ListedFetcher::take(Record record) {
  if (record.offset >= fetch_.end) return;
  for (auto [each, end] = replaceable_.equal_range(record.key); each != end; ++each)
    if (const Record& earlier = fetched_.records[each->second]; is_replaced_by(earlier, record))
      fetched_.superseded.insert(earlier.offset);
  const auto same_offset = std::ranges::equal_range(fetch_.listed, record.offset, {}, &ListedRecord::offset);
  if (std::ranges::count(same_offset, record.at_ms, &ListedRecord::at_ms) == 0) return;
  if (fetch_.replaces == Replaces::rows_of_its_key ||
      (fetch_.replaces == Replaces::results && window_result_of(reader_, record)))
    replaceable_.emplace(record.key, fetched_.records.size());
  fetched_.records.push_back(std::move(record));
}

std::optional<std::int64_t> ListedFetcher::next_wanted(std::int64_t position) const {
  const auto listed = std::ranges::lower_bound(fetch_.listed, position, {}, &ListedRecord::offset);
  const std::int64_t of_list = listed == fetch_.listed.end() ? fetch_.end : listed->offset;
  const std::int64_t wanted = replaceable_.empty() ? of_list : position;
  return wanted < fetch_.end ? std::optional(wanted) : std::nullopt;
}

// A seek can wait half a second behind a fetch, which is the time that it takes to read many records.
Result<Fetched> ListedFetcher::run() {
  constexpr std::int64_t seek_distance = 20'000;
  const auto ends = TAKE(reader_.ends(fetch_.place));
  std::optional<std::int64_t> position;
  while (const auto wanted = next_wanted(position.value_or(ends.first))) {
    if (*wanted >= ends.end) break;
    if (!position || *wanted - *position > seek_distance) {
      TRY(reader_.read_from({{fetch_.place, *wanted}}));
      position = wanted;
    }
    std::vector<Record> records;
    const auto reached = TAKE(read_on(reader_, fetch_.place, *position, fetch_.going_on, records));
    for (Record& record : records) take(std::move(record));
    position = reached;
  }
  std::erase_if(fetched_.records, [&](const Record& record) { return fetched_.superseded.contains(record.offset); });
  return std::move(fetched_);
}

}  // namespace

std::string Fetched::fates(std::span<const ListedRecord> listed, char of_superseded) const {
  std::string fates;
  for (const ListedRecord& each : listed) {
    const auto found = std::ranges::find(records, each.offset, &Record::offset);
    const char of_absent = superseded.contains(each.offset) ? of_superseded : fate::missing;
    fates += found != records.end() && found->at_ms == each.at_ms ? fate::replayed : of_absent;
  }
  return fates;
}

std::optional<char> fate_of_unassigned(LogReader& reader, const std::vector<std::string>& topics, const Place& place) {
  if (std::ranges::count(topics, place.topic) == 0) return fate::not_read;
  const auto places = reader.partitions(place.topic);
  const bool is_gone = places ? std::ranges::count(*places, place) == 0 : places.error().code == Code::not_found;
  return is_gone ? std::optional(fate::missing) : std::nullopt;
}

Result<Fetched> fetch_listed(LogReader& reader, const Fetch& fetch) { return ListedFetcher(reader, fetch).run(); }

Status read_partition(LogReader& reader, const Place& place, std::int64_t end, const std::function<bool()>& going_on,
                      const std::function<Status(std::vector<Record>&)>& take) {
  const auto ends = TAKE(reader.ends(place));
  TRY(reader.read_from({{place, ends.first}}));
  for (std::int64_t position = ends.first; position < std::min(end, ends.end);) {
    std::vector<Record> records;
    const auto reached = TAKE(read_on(reader, place, position, going_on, records));
    std::erase_if(records, [&](const Record& record) { return record.offset >= end; });
    TRY(take(records));
    position = reached;
  }
  return Ok{};
}

}  // namespace edgelog::connect
