#include "cli/kafka/readings.h"

#include "cli/kafka/reader.h"

namespace edgelog::cli {
namespace {

using WantedEvents = std::map<std::int64_t, Event>;  // by offset; without a key until it is found

// The events of one site lie close together, so one fetch usually serves many devices.
Status fetch_wanted(Cluster& cluster, Reader& reader, const Source& source, WantedEvents& wanted, Instant deadline) {
  constexpr std::int64_t fetch_bytes = 32 << 10;
  constexpr std::size_t event_bytes_max = 64 << 10;
  const Reader::Visit keep = [&](const EventView& event) {
    if (const auto found = wanted.find(event.offset); found != wanted.end())
      found->second = copy_event(event, event_bytes_max);
    return true;
  };
  Range range{source.partition, 0, wanted.rbegin()->first + 1};
  for (auto next = wanted.begin(); next != wanted.end(); next = wanted.lower_bound(range.from)) {
    if (io::boottime_now() > deadline) return Error{Code::timeout, "the log is too slow to fetch all values"};
    range.from = next->first;
    TRY(cluster.retrying([&] { return reader.read_some(source.topic, range, keep, fetch_bytes); }));
  }
  return Ok{};
}

Status fetch_all(Cluster& cluster, std::map<Source, WantedEvents>& wanted, Instant deadline) {
  Status status = Ok{};
  Reader reader(cluster, Reader::Isolation::uncommitted);  // the offsets are known to be those of committed events
  for (auto& [source, events] : wanted) {
    if (!find_partition(cluster.topics(), source.topic, source.partition)) continue;
    if (const Status read = fetch_wanted(cluster, reader, source, events, deadline); !read) status = read;
  }
  return status;
}

}  // namespace

Status fetch_readings(Cluster& cluster, std::span<DeviceRow> rows, Instant deadline) {
  std::map<Source, WantedEvents> wanted;
  for (const DeviceRow& row : rows)
    for (std::size_t i = 0; i < row.sources.size(); ++i) wanted[row.sources[i]][row.device.latest[i].offset];
  Status status = fetch_all(cluster, wanted, deadline);
  json::Reader json;
  for (DeviceRow& row : rows) {
    std::vector<Reading> of_key;
    for (std::size_t i = 0; i < row.sources.size(); ++i) {
      const Event& event = wanted[row.sources[i]][row.device.latest[i].offset];
      // A topic that was created again has other events at these offsets.
      if (event.key == row.keys[i]) add_readings(of_key, json, event, row.sources[i].topic);
      if (i + 1 == row.keys.size() || row.keys[i + 1] != row.keys[i])
        add_key_readings(row, row.keys[i], std::exchange(of_key, {}));
    }
  }
  return status;
}

Status fetch_alarm_events(Cluster& cluster, std::span<Notice> notices, Instant deadline) {
  std::map<Source, WantedEvents> wanted;
  const auto event_of = [&](const Notice& notice) -> Event& {
    return wanted[{notice.topic, notice.alarm.partition}][notice.alarm.offset];
  };
  const auto has_event = [](const Notice& notice) { return notice.is_alarm() && notice.alarm.offset >= 0; };
  for (const Notice& notice : notices)
    if (has_event(notice)) event_of(notice);
  Status status = fetch_all(cluster, wanted, deadline);
  for (Notice& notice : notices)
    if (has_event(notice) && notice.was_raised_by(event_of(notice)))
      notice.event = std::make_shared<const Event>(event_of(notice));
  return status;
}

}  // namespace edgelog::cli
