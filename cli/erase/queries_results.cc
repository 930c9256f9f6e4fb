#include "cli/erase/queries_results.h"

#include <fmt/core.h>

#include "common/text/event_columns.h"
#include "common/text/history.h"
#include "ops/adapters/terminal.h"
#include "ops/erase/finder.h"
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

// The same for the records that replace each other (docs/internals/formats.md, "Queries"). Empty for any other.
std::string identity_of_result(const EventView& record) {
  const std::string_view relay = record.header("edgelog.relay"), task = record.header("edgelog.query");
  const std::string_view value = record.value();
  std::string_view window = relay.substr(0, relay.find(',', relay.find(',') + 1));
  if (relay.empty() && !task.empty() && value.starts_with(R"({"window_start_ms":)"))
    window = value.substr(0, value.find_first_of(",}"));
  return window.empty() ? "" : fmt::format("{} {} {} {}", record.partition.value(), task, window, record.key());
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

Status hide_retracted_results(Cluster& cluster, const std::string& topic) {
  std::map<std::string, std::int64_t> retracted_at;  // by identity
  TRY(visit_whole_topic(cluster, topic, [&](const EventView& record) {
    if (record.value().ends_with(R"(,"retracted":true})") && !record.header("edgelog.again").empty())
      retracted_at[identity_of_result(record)] = record.offset;
  }));
  retracted_at.erase("");
  if (retracted_at.empty()) return Ok{};
  ErasedPlaces places;
  TRY(visit_whole_topic(cluster, topic, [&](const EventView& record) {
    const auto found = retracted_at.find(identity_of_result(record));
    if (found != retracted_at.end() && record.offset <= found->second)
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
