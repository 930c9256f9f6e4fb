// The part of Sink that gives a key its latest row back once an undo has deleted the replayed one. It takes the keys
// from the log and not from the deleted rows, so it finds them again after a kill, and after another worker's deletion.
#include <algorithm>

#include "common/base/log.h"
#include "connect/sink/listed_records.h"
#include "connect/sink/older_readings.h"
#include "connect/sink/sink.h"

namespace edgelog::connect {
namespace {

// For each key, the latest record that the table has taken, and the later ones that it may have rejected.
class LatestRecords {
 public:
  explicit LatestRecords(const LogReader& reader) : reader_(reader) {}

  void add(const Record& record, bool may_be_rejected) {
    constexpr std::size_t records_max = 100;
    times_.now_ms = std::max(times_.now_ms, record.at_ms);
    if (is_older_than_noted(reader_, record, times_)) return;
    std::vector<ListedRecord>& latest = by_key_[std::string(*record.key)];
    if (!may_be_rejected || !record.value) {
      note_reading(reader_, record, times_);
      latest.clear();
      settled_.emplace(*record.key);
    }
    if (latest.size() == records_max) latest.erase(latest.begin() + 1);
    if (record.value) latest.push_back({record.offset, record.at_ms});
  }

  // Those whose row the table has certainly taken, or that a tombstone has deleted.
  void note_settled_keys(std::set<std::string, std::less<>>& keys) const {
    keys.insert(settled_.begin(), settled_.end());
  }

  std::vector<ListedRecord> listed() const {
    std::vector<ListedRecord> all;
    for (const auto& [key, latest] : by_key_) all.insert(all.end(), latest.begin(), latest.end());
    std::ranges::sort(all, {}, &ListedRecord::offset);
    return all;
  }

 private:
  const LogReader& reader_;
  StoredTimes times_;
  std::map<std::string, std::vector<ListedRecord>> by_key_;
  std::set<std::string, std::less<>> settled_;
};

// A query corrects the results of its windows itself.
bool may_be_latest_row(const LogReader& reader, const Record& record) {
  return record.key && !is_imported(reader, record) && !window_result_of(reader, record);
}

}  // namespace

bool Sink::obey_erasures() {
  erasures_.obey([this, generation = reader_.generation()](const std::string& topic) -> Status {
    assignment_generation_ = 0;
    if (generation != reader_.generation()) return Error{Code::closed, "the partitions have changed"};
    return restore_rows(topic);
  });
  return assignment_generation_ != 0;
}

// Its topics may all be deleted, while its tables have their rows. Nothing would notice that a connection has ended.
void Sink::obey_without_partitions() {
  erasures_.obey({});
  store_.disconnect();
}

// In a table that several topics share, the earlier row may have come from any of them.
Status Sink::restore_rows(const std::string& topic) {
  Keys keys, in_log;
  std::map<std::uint32_t, Keys> by_place;
  for (const auto& [place, end] : stored_)
    if (place.topic == topic) TRY(find_undone_keys(place, keys, by_place));
  if (keys.empty()) return Ok{};
  LOG(info, "{}: reading {} again for the latest rows of {} keys, whose replay was undone", settings_.name, topic,
      keys.size());
  for (const auto& [place, end] : stored_)
    if (place.topic == topic || !settings_.table.empty()) TRY(restore_from(place, keys, in_log));
  for (auto& [place, lacking] : by_place) {
    std::erase_if(lacking, [&](const std::string& key) { return in_log.contains(key); });
    if (!lacking.empty() && find_in_lake_) TRY(restore_from_lake(place, lacking));
  }
  return Ok{};
}

Status Sink::read_written(const Place& place, const std::function<Status(std::vector<Record>&)>& take) {
  if (stopped_.contains(place)) return Error{Code::invalid, stopped_.at(place)};
  return read_partition(reader_, place, stored_.at(place), [this] { return going_on(); }, take);
}

Status Sink::find_undone_keys(const Place& place, Keys& keys, std::map<std::uint32_t, Keys>& by_place) {
  return read_written(place, [&](std::vector<Record>& records) -> Status {
    std::erase_if(records, [&](const Record& one) { return !is_replayed(reader_, one); });
    const auto undone = TAKE(erasures_.covered(records));
    for (const Record* record : undone)
      if (may_be_latest_row(reader_, *record)) by_place[record->place].insert(*keys.emplace(*record->key).first);
    return Ok{};
  });
}

Result<std::vector<ListedRecord>> Sink::find_latest(const Place& place, const Keys& keys, Keys& in_log) {
  LatestRecords latest(reader_);
  const auto is_other = [&](const Record& one) { return !one.key || !keys.contains(*one.key); };
  const auto take = [&](std::vector<Record>& records) -> Status {
    std::erase_if(records, is_other);
    const auto erased = TAKE(erasures_.covered(records));
    for (const Record& record : records)
      if (may_be_latest_row(reader_, record) && (!record.value || !erased.contains(&record)))
        latest.add(record, writer_.may_have_rejected(place, record.offset));
    return Ok{};
  };
  TRY(read_written(place, take));
  latest.note_settled_keys(in_log);
  return latest.listed();
}

Status Sink::restore_from(const Place& place, const Keys& keys, Keys& in_log) {
  const auto listed = TAKE(find_latest(place, keys, in_log));
  for (std::span<const ListedRecord> rest = listed; !rest.empty();) {
    const auto part = rest.first(std::min(fetched_records_max, rest.size()));
    rest = rest.subspan(part.size());
    const auto fetched =
        fetch_listed(reader_, {place, part, stored_.at(place), Replaces::nothing, [this] { return going_on(); }});
    TRY(fetched);
    auto erased = TAKE(erasures_.covered(fetched->records));
    TRY(writer_.restore(fetched->records, std::move(erased)));
  }
  return Ok{};
}

Status Sink::restore_from_lake(std::uint32_t place, const Keys& keys) {
  const Place partition = reader_.place(place);
  auto records = TAKE(find_in_lake_({partition, keys, [this] { return going_on(); }}));
  for (Record& record : records) record.place = place;
  const auto erased = TAKE(erasures_.covered(records));
  LatestRecords latest(reader_);
  for (const Record& record : records)
    if (may_be_latest_row(reader_, record) && (!record.value || !erased.contains(&record)))
      latest.add(record, writer_.may_have_rejected(partition, record.offset));
  const std::vector<ListedRecord> listed = latest.listed();
  std::erase_if(records, [&](const Record& record) {
    return !std::ranges::binary_search(listed, record.offset, {}, &ListedRecord::offset);
  });
  return records.empty() ? Ok{} : writer_.restore(records, {});
}

}  // namespace edgelog::connect
