#include "erase/run/queries_results.h"

#include <fmt/core.h>

#include "common/text/event_columns.h"
#include "common/text/history.h"
#include "common/text/results.h"
#include "erase/log/finder.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::erasing {
namespace {

Status visit_whole_topic(Cluster& cluster, const std::string& topic, const std::function<void(const EventView&)>& take,
                         bool with_hidden = false) {
  if (!cluster.topic(topic)) return Ok{};
  auto ranges = TAKE(whole_log(cluster, topic));
  Reader reader(cluster, Reader::Isolation::uncommitted);
  if (with_hidden) reader.share(TakenBack());
  std::int64_t count = 0;
  const Reader::Visit visit = [&](const EventView& record) {
    ++count;
    take(record);
    return true;
  };
  for (Range& range : ranges)
    while (range.size() > 0) {
      TRY(reader.read_retrying(topic, range, visit));
      show_progress(fmt::format("Searched {} of {}", plural(count, "record"), topic));
    }
  return Ok{};
}

Status hide_void_results(Cluster& cluster, const std::string& topic, const ErasedPlaces& places) {
  if (places.empty()) return Ok{};
  TRY(list_void_results(cluster, topic, places));
  cluster.pause(PlaceList::age_max);
  return Ok{};
}

std::optional<text::WindowResult<std::string_view>> result_in(const EventView& record) {
  return text::read_result(record.value(), [&](const char* name) { return record.header(name); });
}

// The same for the records that replace each other (docs/internals/formats.md, "Queries"). Empty for any other.
std::string identity_of_result(const EventView& record) {
  const auto result = result_in(record);
  if (!result) return "";
  return fmt::format("{} {} {} {} {}", record.partition.value(), record.header(text::query_header), result->query,
                     result->window_ms, record.key());
}

bool is_first_row(const EventView& record) {
  const auto result = result_in(record);
  return result && result->row == 0;
}

text::EventTimes times_of_record(const EventView& record) {
  using text::TimeHeaders;
  return text::event_times(record.time_ms,
                           {record.header(TimeHeaders::clock_name), record.header(TimeHeaders::time_name),
                            record.header(TimeHeaders::taken_name)});
}

// The log does not tell by which of them a query goes.
std::set<std::int64_t> possible_times_of(const EventView& record) {
  const text::EventTimes times = times_of_record(record);
  return {record.time_ms, times.event_time.value_or(record.time_ms), times.arrival_time.value_or(record.time_ms)};
}

class DerivedResults {
 public:
  explicit DerivedResults(Cluster& cluster) : cluster_(cluster) {}

  Status read_erased(const std::string& topic, const std::vector<ListedEntry>& entries) {
    ErasedPlaces places;
    for (const ListedEntry& listed : entries)
      if (listed.entry.kind == UndoneEntry::Kind::places && listed.entry.topic == topic)
        places.insert(listed.entry.places.begin(), listed.entry.places.end());
    const auto take = [&](const EventView& record) {
      if (!places.contains({record.partition.value(), record.offset, record.time_ms})) return;
      for (const std::int64_t time_ms : possible_times_of(record)) keys_[time_ms].erased.emplace(record.key());
    };
    return places.empty() ? Ok{} : visit_whole_topic(cluster_, topic, take, true);
  }

  Status read_results(const std::string& topic) {
    if (keys_.empty()) return Ok{};
    return visit_whole_topic(cluster_, topic, [this](const EventView& record) {
      const bool is_imported = !record.header(text::import_header).empty();
      const std::int64_t time_ms = is_imported ? times_of_record(record).event_time.value_or(0) : record.time_ms;
      if (keys_.contains(time_ms))
        suspects_.push_back(
            {{record.partition.value(), record.offset, record.time_ms}, time_ms, std::string(record.key())});
    });
  }

  Status read_others(const std::string& topic) {
    if (suspects_.empty()) return Ok{};
    return visit_whole_topic(cluster_, topic, [this](const EventView& record) {
      for (const std::int64_t time_ms : possible_times_of(record))
        if (const auto found = keys_.find(time_ms); found != keys_.end()) found->second.others.emplace(record.key());
    });
  }

  // Returns the times of those that are not certain.
  std::set<std::int64_t> sort_out(bool may_hide, ErasedPlaces& certain) const {
    std::set<std::int64_t> times;
    for (const Suspect& suspect : suspects_) {
      const Keys& keys = keys_.at(suspect.time_ms);
      const bool is_erased = keys.erased.contains(suspect.key), is_other = keys.others.contains(suspect.key);
      if (is_other && !is_erased) continue;
      if (may_hide && (keys.others.empty() || (is_erased && !is_other)))
        certain.insert(suspect.place);
      else
        times.insert(suspect.time_ms);
    }
    return times;
  }

 private:
  struct Keys {
    std::set<std::string> erased, others;
  };
  struct Suspect {
    ErasedPlace place;
    std::int64_t time_ms = 0;
    std::string key;
  };

  Cluster& cluster_;
  std::map<std::int64_t, Keys> keys_;  // of the input events at each time of an erased one
  std::vector<Suspect> suspects_;      // the results with such a time
};

}  // namespace

Status hide_replaced_results(Cluster& cluster, const std::string& topic, const std::vector<std::int64_t>& since) {
  std::map<std::string, std::int64_t> void_until;  // by identity
  TRY(visit_whole_topic(cluster, topic, [&](const EventView& record) {
    if (record.header(text::again_header).empty()) return;
    const auto partition = static_cast<std::size_t>(record.partition.value());
    if (text::is_retraction(record.value()))
      void_until[identity_of_result(record)] = record.offset + 1;
    else if (partition < since.size() && record.offset >= since[partition] && is_first_row(record))
      void_until[identity_of_result(record)] = record.offset;
  }));
  void_until.erase("");
  if (void_until.empty()) return Ok{};
  ErasedPlaces places;
  TRY(visit_whole_topic(cluster, topic, [&](const EventView& record) {
    const auto found = void_until.find(identity_of_result(record));
    if (found != void_until.end() && record.offset < found->second)
      places.insert({record.partition.value(), record.offset, record.time_ms});
  }));
  return hide_void_results(cluster, topic, places);
}

Status hide_imported_results(Cluster& cluster, const std::string& topic, const std::string& import) {
  ErasedPlaces places;
  TRY(visit_whole_topic(cluster, topic, [&](const EventView& record) {
    if (record.header(text::import_header) == import)
      places.insert({record.partition.value(), record.offset, record.time_ms});
  }));
  return hide_void_results(cluster, topic, places);
}

Result<std::set<std::int64_t>> hide_derived_results(Cluster& cluster, const cli::QueryLink& query,
                                                    const std::vector<ListedEntry>& entries, bool may_hide) {
  DerivedResults derived(cluster);
  for (const std::string& topic : query.from) TRY(derived.read_erased(topic, entries));
  TRY(derived.read_results(query.to));
  for (const std::string& topic : query.from) TRY(derived.read_others(topic));
  ErasedPlaces certain;
  std::set<std::int64_t> staying = derived.sort_out(may_hide, certain);
  TRY(list_erased_places(cluster, query.to, certain));
  if (!certain.empty()) cluster.pause(PlaceList::age_max);
  return staying;
}

}  // namespace edgelog::ops::erasing
