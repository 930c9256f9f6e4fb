#include "streams/ask/event_store.h"

#include "streams/engine/stored_row.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t slice_bytes = 640 << 10;

void pack_times(const Query& query, const Event& event, std::string& to) {
  pack(to, event.time);
  if (query.names_times) pack(to, std::array{event.event_time, event.arrival_time, Millis{event.time_uncertain}});
}

void unpack_times(const Query& query, std::string_view& rest, Event& event) {
  event.time = event.timestamp = unpack<Millis>(rest);
  if (query.names_times) {
    event.event_time = unpack<Millis>(rest);
    event.arrival_time = unpack<Millis>(rest);
    event.time_uncertain = unpack<Millis>(rest) != 0;
  }
}

void unpack_event(const Query& query, std::string_view& rest, Event& event) {
  unpack_times(query, rest, event);
  const StoredRow stored = StoredRow::unpack_from(rest);
  event.source = stored.source;
  event.partition = stored.row.partition;
  event.offset = stored.row.offset;
  event.key = stored.row.key;
  event.value = stored.row.cells;
  event.revision = stored.revision;
}

// Only consumption() needs the offsets, to order readings with the same time.
Status replay_run(const Query& query, std::string_view rest, const TakeEvent& take) {
  Event event;
  event.source = unpack<std::size_t>(rest);
  event.key = unpack_text(rest);
  while (!rest.empty()) {
    unpack_times(query, rest, event);
    if (query.silence > 0) {
      event.partition = unpack<std::int32_t>(rest);
      event.offset = unpack<std::int64_t>(rest);
    }
    event.value = unpack_text(rest);
    TRY(take(event));
  }
  return Ok{};
}

}  // namespace

void EventBins::add(const Query& query, const Event& event, std::string_view value) {
  // KeyedRows finds its slots by the low bits of this hash.
  const std::size_t bin = std::hash<std::string_view>()(event.key) / (SIZE_MAX / key_bins + 1);
  order_ += static_cast<char>(bin);
  std::string& to = bins_[bin];
  pack_times(query, event, to);
  StoredRow{event.source, {event.partition, event.offset, event.key, value}, event.revision}.pack_into(to);
}

void EventBins::close() {
  for (std::size_t i = 0; i < key_bins; ++i) packed_.starts[i + 1] = packed_.starts[i] + bins_[i].size();
  packed_.bytes.tail.reserve(packed_.starts.back() + order_.size());
  for (std::string& bin : bins_) packed_.bytes.tail += std::exchange(bin, {});
  packed_.bytes.tail += order_;
}

std::size_t EventRuns::begin_run(std::size_t source, std::string_view key) {
  runs_.emplace_back().put(source);
  runs_.back().put_text(key);
  return runs_.size() - 1;
}

// A block takes no more memory than it needs, so that more of them stay out of the scratch files.
void EventRuns::close() {
  for (auto next = runs_.begin(), end = next; next != runs_.end();) {
    std::size_t bytes = 0;
    for (; end != runs_.end() && bytes < slice_bytes; ++end) bytes += sizeof(std::uint32_t) + end->size();
    std::string& block = blocks_.emplace_back().tail;
    block.reserve(bytes);
    for (; next != end; ++next) pack_text(block, std::exchange(*next, {}).view());
  }
}

Status EventStore::add(EventRuns& events) {
  for (Bucket& block : events.blocks_) {
    if (resident_ + block.tail.capacity() > query_.resident_bytes_max() / 2) TRY(scratch_.spill(block));
    resident_ += block.tail.capacity();
    blocks_.push_back(std::move(block));
  }
  return Ok{};
}

Status EventStore::replay_block(const Bucket& block, const TakeEvent& take) const {
  return block.read([&](std::string_view& rest) { return replay_run(query_, unpack_text(rest), take); });
}

// The newest portion stays in memory, so a LIMIT that the first one fills needs no scratch file.
Status EventStore::add(EventBins& events) {
  if (events.order_.empty()) return Ok{};
  portions_.push_back(std::move(events.packed_));
  if (portions_.size() == 1) return Ok{};
  Bucket& bytes = portions_[portions_.size() - 2].bytes;
  if (resident_ + bytes.tail.size() > query_.resident_bytes_max()) return scratch_.spill(bytes);
  resident_ += bytes.tail.size();
  return Ok{};
}

Status EventStore::replay(const TakeEvent& take) const {
  for (const Bucket& block : blocks_) TRY(replay_block(block, take));
  Event event;
  std::string buffer;
  for (const auto& [bytes, starts] : portions_) {
    const auto all = TAKE(bytes.chunk(0, buffer));
    std::array<std::string_view, key_bins> bins;
    for (std::size_t i = 0; i < key_bins; ++i) bins[i] = all.substr(starts[i]);
    for (const char bin : all.substr(starts.back())) {
      unpack_event(query_, bins[static_cast<std::size_t>(bin)], event);
      TRY(take(event));
    }
  }
  return Ok{};
}

// A slice counts the pairs of a bin and a portion.
std::vector<EventStore::Slice> EventStore::slices() const {
  std::vector<Slice> all;
  for (const Bucket& block : blocks_) all.push_back({.block = &block});
  for (std::size_t at = 0, bytes = slice_bytes; at < key_bins * portions_.size(); all.back().to = ++at) {
    if (bytes >= slice_bytes) {
      all.push_back({at});
      bytes = 0;
    }
    const auto& starts = portions_[at % portions_.size()].starts;
    bytes += starts[at / portions_.size() + 1] - starts[at / portions_.size()];
  }
  return all;
}

Status EventStore::replay(Slice slice, const TakeEvent& take) const {
  if (slice.block != nullptr) return replay_block(*slice.block, take);
  Event event;
  std::string buffer;
  for (std::size_t at = slice.from; at < slice.to; ++at) {
    const auto& [bytes, starts] = portions_[at % portions_.size()];
    const std::size_t bin = at / portions_.size();
    auto rest = TAKE(bytes.part({0, starts[bin], starts[bin + 1] - starts[bin]}, buffer));
    while (!rest.empty()) {
      unpack_event(query_, rest, event);
      TRY(take(event));
    }
  }
  return Ok{};
}

}  // namespace edgelog::streams
