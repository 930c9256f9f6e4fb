#include "ops/kafka/scan.h"

#include <fmt/core.h>

#include "ops/kafka/topics.h"

namespace edgelog::ops {
namespace {

constexpr std::size_t found_bytes_max = 8 << 20;  // of all lanes
constexpr std::size_t step_bytes = 512 << 10;
constexpr std::int64_t step_offsets_max = 1 << 16;

}  // namespace

Result<std::vector<Range>> ranges_since(Cluster& cluster, const std::string& topic, std::int64_t from_ms,
                                        std::int64_t only) {
  const auto starts = offsets_at(cluster, topic, from_ms);
  if (!starts) return starts.error();
  const auto ends = offsets_at(cluster, topic, at_end);
  if (!ends) return ends.error();
  if (only >= std::ssize(*ends))
    return Error{Code::invalid, fmt::format("topic {} has partitions 0 to {}, not {}", topic, ends->size() - 1, only)};
  std::vector<Range> ranges;
  for (std::size_t i = 0; i < std::min(starts->size(), ends->size()); ++i) {
    const PartitionIndex index{static_cast<std::int32_t>(i)};
    ranges.push_back({index, only < 0 || only == index.value() ? (*starts)[i] : (*ends)[i], (*ends)[i]});
  }
  return ranges;
}

Scan::Scan(Cluster& cluster, Search search, const std::vector<Range>& ranges)
    : reader_(cluster), search_(std::move(search)) {
  for (const Range& range : ranges) {
    if (range.size() > 0) queue_.emplace(unread, lanes_.size());
    lanes_.push_back({range});
  }
}

void Scan::requeue_first() {
  const std::size_t index = queue_.extract(queue_.begin()).value().second;
  const Lane& lane = lanes_[index];
  if (lane.found.empty() && lane.range.size() == 0) return;
  const std::int64_t time = std::max<std::int64_t>(0, lane.found.empty() ? lane.reached_ms : lane.found[0].time_ms);
  queue_.emplace(search_.newest_first ? -time : time, index);
}

std::optional<Event> Scan::take() {
  if (finished()) return std::nullopt;
  Lane& lane = lanes_[queue_.begin()->second];
  if (lane.found.empty()) return std::nullopt;
  Event event = std::move(lane.found.front());
  lane.found.pop_front();
  requeue_first();
  return event;
}

Status Scan::read() {
  if (finished()) return Ok{};
  Lane& lane = lanes_[queue_.begin()->second];
  if (queue_.begin()->first == unread && search_.newest_first) lane.reached_ms = INT64_MAX;
  if (lane.found.empty()) TRY(read_step(lane));
  requeue_first();
  return Ok{};
}

// A log can only be read forwards. Backwards, a step reads the last offsets of the range; if too much of them matches,
// it gives the oldest back to the range. A step that fails loses no event.
Status Scan::read_step(Lane& lane) {
  const bool backwards = search_.newest_first;
  const std::int64_t size = std::min(lane.step, lane.range.size());
  std::int64_t begin = backwards ? lane.range.to - size : lane.range.from, reached_ms = lane.reached_ms;
  Range part{lane.range.partition, begin, begin + size};
  std::deque<Event> found;
  std::size_t read_bytes = 0, held_bytes = 0;
  const auto full = [&] { return held_bytes > found_bytes_max / lanes_.size(); };
  const Reader::Visit visit = [&](const EventView& event) {
    if (!backwards || read_bytes == 0) reached_ms = event.time_ms;
    read_bytes += 1 + event.key().size() + event.value().size();
    if (!search_.matches(event)) return true;
    held_bytes += found.emplace_back(copy_event(event, search_.event_bytes_max)).held_bytes;
    for (; backwards && full() && found.size() > 1; found.pop_front()) {
      held_bytes -= found.front().held_bytes;
      begin = found.front().offset + 1;
      reached_ms = found.front().time_ms;
    }
    return backwards || !full();
  };
  while (part.size() > 0 && (backwards || !full())) TRY(reader_.read_retrying(search_.topic, part, visit));

  if (backwards) std::reverse(found.begin(), found.end());
  (backwards ? lane.range.to : lane.range.from) = backwards ? begin : part.from;
  lane.found = std::move(found);
  lane.reached_ms = reached_ms;
  lane.step = std::clamp<std::int64_t>(read_bytes < step_bytes ? size * 4 : size / 2, 1, step_offsets_max);
  return read_bytes == 0 && size == step_offsets_max ? skip_hole(lane.range) : Ok{};
}

// Compaction can leave billions of offsets without an event. A galloping search crosses them in few fetches.
Status Scan::skip_hole(Range& range) {
  for (std::int64_t size = step_offsets_max; size >= step_offsets_max && range.size() > 0;) {
    size = std::min(size, range.size());
    const std::int64_t begin = search_.newest_first ? range.to - size : range.from;
    Range probe{range.partition, begin, begin + size};
    bool any_event = false;
    const Reader::Visit stop = [&](const EventView&) {
      any_event = true;
      return false;
    };
    TRY(reader_.read_retrying(search_.topic, probe, stop, 4096));
    const bool empty = !any_event && probe.size() == 0;
    if (empty) (search_.newest_first ? range.to : range.from) = search_.newest_first ? begin : probe.to;
    size = empty ? size * 2 : size / 4;
  }
  return Ok{};
}

std::vector<Range> Scan::remaining() const {
  std::vector<Range> ranges;
  for (const Lane& lane : lanes_) {
    Range& range = ranges.emplace_back(lane.range);
    if (lane.found.empty()) continue;
    if (search_.newest_first)
      range.to = lane.found[0].offset + 1;
    else
      range.from = lane.found[0].offset;
  }
  return ranges;
}

std::int64_t Scan::remaining_offsets() const {
  std::int64_t sum = 0;
  for (const Range& range : remaining()) sum += range.size();
  return sum;
}

}  // namespace edgelog::ops
