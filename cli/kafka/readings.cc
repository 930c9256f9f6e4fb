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

}  // namespace

Status fetch_readings(Cluster& cluster, std::span<DeviceRow> rows, Instant deadline) {
  std::map<Source, WantedEvents> wanted;
  for (const DeviceRow& row : rows)
    for (std::size_t i = 0; i < row.sources.size(); ++i) wanted[row.sources[i]][row.device.latest[i].offset];
  Status status = Ok{};
  Reader reader(cluster, Reader::Isolation::uncommitted);  // agents use no transactions
  for (auto& [source, events] : wanted) {
    if (!find_partition(cluster.topics(), source.topic, source.partition)) continue;
    if (const Status read = fetch_wanted(cluster, reader, source, events, deadline); !read) status = read;
  }
  json::Reader json;
  for (DeviceRow& row : rows)
    for (std::size_t i = 0; i < row.sources.size(); ++i) {
      const Event& event = wanted[row.sources[i]][row.device.latest[i].offset];
      // A topic that was created again has other events at these offsets.
      if (event.key == row.key()) add_readings(row.readings, json, event, row.sources[i].topic);
    }
  return status;
}

}  // namespace edgelog::cli
