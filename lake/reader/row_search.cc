#include "lake/reader/row_search.h"

#include <algorithm>

#include "common/record/varint.h"
#include "lake/reader/lost_ranges.h"
#include "lake/rows/fixed_columns.h"
#include "lake/scan/record_maker.h"

namespace edgelog::ops {
namespace {

std::optional<Bytes> optional_bytes(std::optional<std::string_view> text) {
  return text ? std::optional(as_bytes(*text)) : std::nullopt;
}

// As a record encodes the name or the value of a header.
void append_with_length(Buffer& out, std::optional<std::string_view> text) {
  std::array<std::byte, 10> length{};
  out.insert(out.end(), length.data(), record::put_varint(length.data(), text ? std::ssize(*text) : -1));
  if (text) append(out, as_bytes(*text));
}

EventView view_of_row(const lake::Event& made, Buffer& headers) {
  headers.clear();
  for (const auto& [name, value] : made.headers) {
    append_with_length(headers, name);
    append_with_length(headers, value);
  }
  const record::RecordView view{.key = optional_bytes(made.key),
                                .value = optional_bytes(made.value),
                                .header_count = static_cast<std::int32_t>(made.headers.size()),
                                .headers = headers};
  const ProducerId producer{made.producer.value_or(no_producer.value())};
  return {PartitionIndex{made.partition}, made.offset, made.at_ms, view, is_agent_producer_id(producer), producer};
}

// Gathers the matches in a range of offsets, from rows in any order. When they hold too much, it gives up those that
// the search would reach last, and the range shrinks.
class Window {
 public:
  Window(const Archive& archive, const Search& search, Range range, std::size_t bytes_max)
      : archive_(archive),
        search_(search),
        maker_(archive.columns(), archive.has_results()),
        range_(range),
        bytes_max_(bytes_max) {}

  const Range& range() const { return range_; }

  Status read(const lake::DataFile& file) {
    const auto pieces = TAKE(archive_.pieces(file));
    for (const lake::Piece& piece : pieces) {
      const auto rows = TAKE(archive_.read(piece, maker_.needed(), range_));
      for (std::size_t i = 0; i < rows.count; ++i) consider(rows, search_.newest_first ? rows.count - 1 - i : i);
    }
    return Ok{};
  }

  std::deque<Event> take() {
    std::deque<Event> events;
    for (auto& [rank, event] : found_) events.push_back(std::move(event));
    return events;
  }

 private:
  void consider(const lake::Rows& rows, std::size_t row) {
    const std::int64_t offset = rows.cell(lake::fixed::offset, row).value_or(0);
    if (offset < range_.from || offset >= range_.to) return;
    const EventView view = view_of_row(maker_.make(rows, row), headers_);
    if (!search_.matches(view)) return;
    const std::int64_t rank = search_.newest_first ? -offset : offset;
    held_bytes_ += found_.emplace(rank, copy_event(view, search_.event_bytes_max))->second.held_bytes;
    while (held_bytes_ > bytes_max_ && found_.begin()->first != found_.rbegin()->first) give_up_last();
  }

  // After a restore that a worker of 0.7 followed, several rows may have one offset.
  void give_up_last() {
    const auto last = found_.lower_bound(found_.rbegin()->first);
    if (search_.newest_first)
      range_.from = last->second.offset + 1;
    else
      range_.to = last->second.offset;
    for (auto one = last; one != found_.end(); one = found_.erase(one)) held_bytes_ -= one->second.held_bytes;
  }

  const Archive& archive_;
  const Search& search_;
  lake::RecordMaker maker_;
  Range range_;
  const std::size_t bytes_max_;
  std::multimap<std::int64_t, Event> found_;  // In the search's order.
  std::size_t held_bytes_ = 0;
  Buffer headers_;
};

struct FileOffsets {
  const lake::DataFile* file;
  Range offsets;
};

// In the order in which the search reaches them.
Result<std::vector<FileOffsets>> files_in(const Archive& archive, const Search& search, const Range& range) {
  std::vector<FileOffsets> files;
  for (const lake::DataFile& file : archive.files()) {
    const auto offsets = TAKE(archive.offsets_in(file, range));
    if (offsets.size() > 0) files.push_back({&file, offsets});
  }
  const auto rank = [&](const FileOffsets& one) { return search.newest_first ? -one.offsets.to : one.offsets.from; };
  std::ranges::stable_sort(files, {}, rank);
  return files;
}

bool overlap(const Range& one, const Range& other) { return one.from < other.to && one.to > other.from; }

// A partition without matches must still tell how far it has come, or the others would wait for its end.
std::optional<std::int64_t> first_time_in(const std::vector<FileOffsets>& files, const Search& search,
                                          const Range& rest) {
  std::vector<std::int64_t> times_ms;
  for (const auto& [file, offsets] : files)
    if (overlap(offsets, rest))
      times_ms.push_back((search.newest_first ? file->times.second : file->times.first) / 1000);
  if (times_ms.empty()) return std::nullopt;
  return search.newest_first ? std::ranges::max(times_ms) : std::ranges::min(times_ms);
}

// A step ends with the offsets of the first file, so a search for something rare reads each file about once.
Range step_through(const std::vector<FileOffsets>& files, const Search& search, Range range) {
  if (files.size() <= 1) return range;
  if (search.newest_first)
    range.from = files[0].offsets.from;
  else
    range.to = files[0].offsets.to;
  return range;
}

}  // namespace

Result<EarlierEvents::Step> search_rows(const Archive& archive, const Search& search, Range& range,
                                        std::size_t bytes_max) {
  ASSERT(range.size() > 0);
  Range in_lake = range;
  if (!is_lost(range.partition)) in_lake.to = std::min(range.to, archive.cut(range.partition));
  const auto files = TAKE(in_lake.size() > 0 ? files_in(archive, search, in_lake) : std::vector<FileOffsets>());
  Window window(archive, search, step_through(files, search, range), bytes_max);
  for (const auto& [file, offsets] : files)
    if (overlap(offsets, window.range())) TRY(window.read(*file));
  if (search.newest_first)
    range.to = window.range().from;
  else
    range.from = window.range().to;
  EarlierEvents::Step step{window.take(), std::nullopt};
  step.reached_ms = step.found.empty() ? first_time_in(files, search, range) : step.found.back().time_ms;
  return step;
}

Status visit_rows(const Archive& archive, Range range, const std::function<Status(const EventView&)>& visit) {
  constexpr std::size_t step_bytes_max = 64 << 20;
  Buffer headers;
  while (range.size() > 0) {
    const auto step = TAKE(search_rows(archive, {}, range, step_bytes_max));
    for (const Event& found : step.found) {
      std::vector<lake::EventHeader> named;
      for (const auto& [name, value] : found.headers) named.push_back({name, value});
      TRY(visit(
          view_of_row({found.partition.value(), found.offset, found.time_ms, found.key, found.value, named}, headers)));
    }
  }
  return Ok{};
}

}  // namespace edgelog::ops
