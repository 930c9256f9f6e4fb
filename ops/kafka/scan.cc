#include "ops/kafka/scan.h"

#include <fmt/core.h>

#include "common/sites/key_tags.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {
namespace {

constexpr std::size_t found_bytes_max = 8 << 20;  // of all lanes
constexpr std::size_t step_bytes = 512 << 10;
constexpr std::int64_t step_offsets_max = 1 << 16;  // that the broker sends

}  // namespace

Result<std::vector<Range>> ranges_since(Cluster& cluster, const std::string& topic, std::int64_t from_ms,
                                        std::int64_t only) {
  const auto starts = TAKE(offsets_at(cluster, topic, from_ms));
  const auto ends = TAKE(offsets_at(cluster, topic, at_end));
  if (only >= std::ssize(ends))
    return Error{Code::invalid, fmt::format("topic {} has partitions 0 to {}, not {}", topic, ends.size() - 1, only)};
  std::vector<Range> ranges;
  for (std::size_t i = 0; i < std::min(starts.size(), ends.size()); ++i) {
    const PartitionIndex index{static_cast<std::int32_t>(i)};
    ranges.push_back({index, only < 0 || only == index.value() ? starts[i] : ends[i], ends[i]});
  }
  return ranges;
}

std::vector<sites::Tag> Search::site_tags() const {
  std::vector<sites::Tag> tags;
  for (const std::string& path : within) sites::add_reader_tags(path, tags);
  if (within.empty() && !filter.key_path().empty()) sites::add_reader_tags(sites::path_of(filter.key), tags);
  return tags;
}

Scan::Scan(Cluster& cluster, Search search, const std::vector<Range>& ranges)
    : cluster_(cluster), reader_(cluster), search_(std::move(search)) {
  reader_.select_sites(search_.site_tags());
  reader_.select_period(search_.period());
  const bool may_defer = search_.newest_first && search_.earlier != nullptr;
  for (const Range& range : ranges) {
    const auto ended_ms = may_defer ? search_.earlier->ended_ms(range.partition) : std::nullopt;
    if (range.size() > 0) queue_.emplace(ended_ms ? -*ended_ms : unread, lanes_.size());
    lanes_.push_back({range, {}, ended_ms.value_or(0)});
    offsets_at_first_ += range.size();
  }
}

bool Scan::under_way() const {
  return finished() || (queue_.begin()->first != unread && remaining_offsets() < offsets_at_first_);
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
  if (!has_twin_of(event)) requeue_first();
  return event;
}

bool Scan::has_twin_of(const Event& taken) const {
  if (finished()) return false;
  const std::deque<Event>& found = lanes_[queue_.begin()->second].found;
  return !found.empty() && found[0].partition == taken.partition && found[0].offset == taken.offset;
}

Status Scan::read() {
  if (finished()) return Ok{};
  Lane& lane = lanes_[queue_.begin()->second];
  if (queue_.begin()->first == unread && search_.newest_first) lane.reached_ms = INT64_MAX;
  if (lane.found.empty()) TRY(read_lane(lane));
  requeue_first();
  return Ok{};
}

// A step stays on one side of the log's start. One that retention has overtaken is taken again.
Status Scan::read_lane(Lane& lane) {
  if (search_.earlier == nullptr) return read_step(lane);
  const std::int64_t end = search_.earlier->end(lane.range.partition);
  if (search_.newest_first ? lane.range.to <= end : lane.range.from < end) return read_earlier(lane, end);
  Lane next = lane;
  next.range.from = std::max(next.range.from, end);
  TRY(read_step(next));
  if (reader_.was_overtaken()) TRY(search_.earlier->renew(cluster_));
  if (search_.earlier->end(lane.range.partition) > end) return Ok{};
  if (search_.newest_first) next.range.from = lane.range.from;
  lane = std::move(next);
  return Ok{};
}

Status Scan::read_earlier(Lane& lane, std::int64_t end) {
  Range part{lane.range.partition, lane.range.from, std::min(lane.range.to, end)};
  auto step = TAKE(search_.earlier->read_some(search_, part, found_bytes_max / lanes_.size()));
  lane.found = std::move(step.found);
  lane.reached_ms = step.reached_ms.value_or(lane.reached_ms);
  if (search_.newest_first)
    lane.range.to = part.to;
  else
    lane.range.from = part.from;
  return Ok{};
}

// A long step backwards stops where the leader's disk begins, so that recent events do not wait for the bucket.
std::int64_t Scan::step_size(const Lane& lane) {
  const std::int64_t size = std::min(lane.step, lane.range.size());
  if (!search_.newest_first || size <= step_offsets_max) return size;
  const auto on_disk_from = disk_start(cluster_, search_.topic, lane.range.partition);
  return on_disk_from && *on_disk_from < lane.range.to ? std::min(size, lane.range.to - *on_disk_from) : size;
}

// A lane in which the broker skips everything must still learn how far it has come, or the others would wait for its
// end.
std::optional<std::int64_t> Scan::time_at(PartitionIndex partition, std::int64_t offset) {
  std::optional<std::int64_t> time_ms;
  Range one{partition, offset, offset + 1};
  std::ignore = Reader(cluster_).read_some(search_.topic, one, [&](const EventView& event) {
    time_ms = event.time_ms;
    return false;
  });
  return time_ms;
}

// A log can only be read forwards. Backwards, a step reads the last offsets of the range; if too much of them matches,
// it gives the oldest back to the range. A step that fails loses no event.
//
// Steps grow while they bring little, so few of them cross the batches of other sites, or the billions of offsets that
// compaction can leave empty. A long step that then meets many events ends early; backwards, it has to start again.
Status Scan::read_step(Lane& lane) {
  const bool backwards = search_.newest_first;
  const std::int64_t size = step_size(lane);
  std::int64_t begin = backwards ? lane.range.to - size : lane.range.from, reached_ms = lane.reached_ms;
  Range part{lane.range.partition, begin, begin + size};
  std::deque<Event> found;
  std::size_t read_bytes = 0, held_bytes = 0;
  const auto full = [&] { return held_bytes > found_bytes_max / lanes_.size(); };
  const Reader::Visit visit = [&](const EventView& event) {
    if (!backwards || read_bytes == 0) reached_ms = event.time_ms;
    read_bytes += 1 + event.key().size() + event.value().size();
    if (!search_.matches(event) || (search_.earlier && search_.earlier->repeats(event))) return true;
    held_bytes += found.emplace_back(copy_event(event, search_.event_bytes_max)).held_bytes;
    for (; backwards && full() && found.size() > 1; found.pop_front()) {
      held_bytes -= found.front().held_bytes;
      begin = found.front().offset + 1;
      reached_ms = found.front().time_ms;
    }
    return backwards || !full();
  };
  const std::int64_t received_before = reader_.received();
  const auto brought = [&] { return reader_.received() - received_before; };
  while (part.size() > 0 && (backwards || !full()) && brought() <= step_offsets_max)
    TRY(reader_.read_retrying(search_.topic, part, visit));
  if (backwards && part.size() > 0) {
    lane.step = std::max(size / 16, step_offsets_max);
    return Ok{};
  }

  if (backwards) std::reverse(found.begin(), found.end());
  (backwards ? lane.range.to : lane.range.from) = backwards ? begin : part.from;
  lane.found = std::move(found);
  if (read_bytes == 0 && brought() < size && lane.range.size() > 0 && queue_.size() > 1)
    reached_ms = time_at(part.partition, backwards ? begin : part.from - 1).value_or(reached_ms);
  lane.reached_ms = reached_ms;
  // Among many sites, the first steps cost only their round trips.
  const std::int64_t growth_max = brought() < std::min<std::int64_t>(size, 64) ? 32 : 4;
  const std::int64_t growth = std::clamp<std::int64_t>(step_offsets_max / (brought() + 1), 1, growth_max);
  lane.step = std::clamp<std::int64_t>(read_bytes < step_bytes ? size * growth : size / 2, 1, INT64_MAX >> 12);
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
