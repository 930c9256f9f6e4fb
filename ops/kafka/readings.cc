#include "ops/kafka/readings.h"

#include "common/wire/list_offsets.h"
#include "ops/kafka/reader.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {
namespace {

// By offset. Nothing: it has not been read. An event without a key: the log no longer has it.
using WantedEvents = std::map<std::int64_t, std::optional<Event>>;

// It asks once. A new leader refuses to answer until its end is as high as that of the one before.
std::optional<std::int64_t> end_of(Cluster& cluster, const Source& source) {
  wire::ListOffsetsRequest request;
  request.timeout_ms = cluster.timeout_ms();
  request.topics.push_back({source.topic, {{source.partition, LeaderEpoch{-1}, at_end}}});
  const auto response = cluster.ask<wire::ListOffsetsResponse>(cluster.leader(source.topic, source.partition), request);
  if (!response || response->topics.empty() || response->topics[0].partitions.empty()) return std::nullopt;
  const auto& told = response->topics[0].partitions[0];
  if (told.error_code != wire::ErrorCode::none || told.offset.value() < 0) return std::nullopt;
  return told.offset.value();
}

class ValueFetcher {
 public:
  ValueFetcher(Cluster& cluster, Instant deadline) : cluster_(cluster), deadline_(deadline) {}

  // What can be read at once comes first, so that a dead bucket or broker hides nothing else.
  Status fetch(std::map<Source, WantedEvents>& wanted, Instant waits_until) {
    for (auto& [source, events] : wanted) std::ignore = fetch_from(source, events);
    waits_until_ = std::min(deadline_, waits_until);
    Status status = Ok{};
    for (auto& [source, events] : wanted)
      if (const Status read = fetch_from(source, events); !read) status = read;
    return status;
  }

 private:
  // The events of one site lie close together, so one fetch usually serves many devices.
  Status fetch_from(const Source& source, WantedEvents& wanted) {
    constexpr std::size_t event_bytes_max = 64 << 10;
    const Reader::Visit keep = [&](const EventView& event) {
      if (const auto found = wanted.find(event.offset); found != wanted.end())
        found->second = copy_event(event, event_bytes_max);
      return true;
    };
    Status status = Ok{};
    for (auto next = wanted.begin(); next != wanted.end();) {
      if (next->second) {
        ++next;
        continue;
      }
      if (io::boottime_now() > deadline_)
        return last_error_.value_or(Error{Code::timeout, "the log is too slow to fetch all values"});
      const auto last = std::find_if(wanted.rbegin(), wanted.rend(), [](const auto& one) { return !one.second; });
      Range range{source.partition, next->first, last->first + 1};
      const Status read = read_some(source, range, keep);
      for (; next != wanted.end() && next->first < range.from; ++next)
        if (!next->second) next->second.emplace();
      if (read || give_up_beyond_end(source, wanted)) continue;
      last_error_ = (status = read).error();
      if (!reader_.bucket_end()) break;
      next = wanted.lower_bound(*reader_.bucket_end());
    }
    return status;
  }

  // A topic that was created again or restored may end before some events. Returns whether there were any.
  bool give_up_beyond_end(const Source& source, WantedEvents& wanted) {
    if (reader_.bucket_end() || io::boottime_now() > deadline_) return false;
    const auto end = end_of(cluster_, source);
    bool any = false;
    for (auto at = end ? wanted.lower_bound(*end) : wanted.end(); at != wanted.end(); ++at) {
      if (at->second) continue;
      at->second.emplace();
      any = true;
    }
    return any;
  }

  // After one wait in vain, it waits no more.
  Status read_some(const Source& source, Range& range, const Reader::Visit& visit) {
    constexpr std::int64_t fetch_bytes = 32 << 10;
    Status read = Ok{};
    const Status retried = cluster_.retrying([&] {
      reader_.wait_for_bucket_until(std::min(waits_until_, io::boottime_now() + milliseconds(500)));
      read = reader_.read_some(source.topic, range, visit, fetch_bytes);
      return io::boottime_now() < waits_until_ ? read : Ok{};
    });
    if (!retried && retried.error().code == Code::timeout) waits_until_ = Instant{};
    return read;
  }

  Cluster& cluster_;
  Reader reader_{cluster_, Reader::Isolation::uncommitted};  // The offsets are known to be those of committed events.
  const Instant deadline_;
  Instant waits_until_{};
  std::optional<Error> last_error_;
};

Status fetch_all(Cluster& cluster, std::map<Source, WantedEvents>& wanted, Instant deadline, Instant waits_until) {
  for (auto& [source, events] : wanted)
    if (!find_partition(cluster.topics(), source.topic, source.partition))
      for (auto& [offset, event] : events) event.emplace();
  return ValueFetcher(cluster, deadline).fetch(wanted, waits_until);
}

}  // namespace

Status fetch_readings(Cluster& cluster, std::span<DeviceRow> rows, Instant deadline) {
  std::map<Source, WantedEvents> wanted;
  for (const DeviceRow& row : rows)
    for (std::size_t i = 0; i < row.sources.size(); ++i) wanted[row.sources[i]][row.device.latest[i].offset];
  Status status = fetch_all(cluster, wanted, deadline, never);
  json::Reader json;
  for (DeviceRow& row : rows) {
    std::vector<Reading> of_key;
    for (std::size_t i = 0; i < row.sources.size(); ++i) {
      const std::optional<Event>& event = wanted[row.sources[i]][row.device.latest[i].offset];
      row.readings_unreadable = row.readings_unreadable || !event;
      // A topic that was created again has other events at these offsets.
      if (event && event->key == row.keys[i]) add_readings(of_key, json, *event, row.sources[i].topic);
      if (i + 1 == row.keys.size() || row.keys[i + 1] != row.keys[i])
        add_key_readings(row, row.keys[i], std::exchange(of_key, {}));
    }
  }
  return status;
}

Status fetch_alarm_events(Cluster& cluster, std::span<Notice> notices, Instant deadline, Instant waits_until) {
  std::map<Source, WantedEvents> wanted;
  const auto event_of = [&](const Notice& notice) -> std::optional<Event>& {
    return wanted[{notice.topic, notice.alarm.partition}][notice.alarm.offset];
  };
  const auto has_event = [](const Notice& notice) { return notice.is_alarm() && notice.alarm.offset >= 0; };
  for (const Notice& notice : notices)
    if (has_event(notice)) event_of(notice);
  Status status = fetch_all(cluster, wanted, deadline, waits_until);
  for (Notice& notice : notices) {
    if (!has_event(notice)) continue;
    const std::optional<Event>& event = event_of(notice);
    notice.event_unreadable = !event;
    if (event && notice.was_raised_by(*event)) notice.event = std::make_shared<const Event>(*event);
  }
  return status;
}

}  // namespace edgelog::ops
