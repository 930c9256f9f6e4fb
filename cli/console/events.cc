// The parts of the API that read events. The console keeps nothing between two requests: a cursor holds one offset for
// each partition.
#include <charconv>

#include "cli/console/api.h"
#include "cli/kafka/scan.h"
#include "cli/kafka/topics.h"
#include "cli/model/event_sheet.h"
#include "cli/model/series.h"
#include "common/text/strings.h"

namespace edgelog::cli {
namespace {

constexpr Duration step_time = milliseconds(250);
constexpr std::int64_t step_offsets = 500'000;  // of a search
constexpr int cursor_base = 36;                 // short enough for a thousand partitions in a URL

using RangeSide = std::int64_t Range::*;

std::string cursor_of(const std::vector<Range>& ranges, RangeSide side) {
  std::string cursor;
  for (const Range& range : ranges) {
    char digits[16];
    if (!cursor.empty()) cursor += '.';
    cursor.append(digits, std::to_chars(digits, std::end(digits), range.*side, cursor_base).ptr);
  }
  return cursor;
}

// Only narrows the ranges.
Status apply_cursor(std::string_view cursor, std::vector<Range>& ranges, RangeSide side) {
  for (auto range = ranges.begin(); range != ranges.end() && !cursor.empty(); ++range) {
    const std::string_view digits = text::take_until(cursor, '.');
    std::int64_t offset = unknown;
    const char* end = digits.data() + digits.size();
    if (std::from_chars(digits.data(), end, offset, cursor_base).ptr != end || offset < 0)
      return Error{Code::invalid, "expected a cursor from an earlier answer"};
    *range.*side = std::min(std::max(offset, range->from), range->to);
  }
  return Ok{};
}

std::int64_t total_size(const std::vector<Range>& ranges) {
  std::int64_t sum = 0;
  for (const Range& range : ranges) sum += range.size();
  return sum;
}

void put_progress(Document& out, std::int64_t before, const std::vector<Range>& remaining, RangeSide side) {
  out.put("scanned", before - total_size(remaining));
  out.put("remaining", total_size(remaining));
  out.put("next", total_size(remaining) > 0 ? cursor_of(remaining, side) : "");
}

// Reads the parameters that both paths have.
Result<std::vector<Range>> select_events(const http::Request& request, Cluster& cluster, const std::string& topic,
                                         Filter& filter) {
  filter.key = request.parameter("key");
  filter.whole_key = filter.whole_key || !request.parameter("whole_key").empty();
  filter.text = SearchText(request.parameter("text"));
  std::int64_t partition = unknown, offset = 0;
  TRY(read_parameter(request, "from_ms", filter.from_ms, INT64_MAX));
  TRY(read_parameter(request, "to_ms", filter.to_ms, INT64_MAX));
  TRY(read_parameter(request, "partition", partition, INT32_MAX));
  TRY(read_parameter(request, "from_offset", offset, INT64_MAX));
  auto ranges = ranges_since(cluster, topic, std::max(filter.from_ms, at_start), partition);
  if (!ranges) return ranges;
  for (Range& range : *ranges) range.from = std::max(range.from, offset);
  TRY(apply_cursor(request.parameter("after"), *ranges, &Range::from));
  return ranges;
}

Result<std::vector<Event>> search_step(Scan& scan, std::int64_t limit) {
  constexpr std::size_t answer_bytes_max = 1 << 20;
  const Instant deadline = io::boottime_now() + step_time;
  const std::int64_t enough_left = scan.remaining_offsets() - step_offsets;
  std::vector<Event> found;
  for (std::size_t bytes = 0; !scan.finished() && std::ssize(found) < limit && bytes < answer_bytes_max;) {
    if (auto event = scan.take())
      bytes += found.emplace_back(std::move(*event)).held_bytes;
    else if (scan.under_way() && (io::boottime_now() > deadline || scan.remaining_offsets() < enough_left))
      break;
    else
      TRY(scan.read());
  }
  return found;
}

}  // namespace

Status write_messages(Document& out, const http::Request& request, Cluster& cluster, const std::string& topic) {
  const bool newest_first = request.parameter("order") == "newest" ||
                            (request.parameter("from_ms").empty() && request.parameter("from_offset").empty());
  const RangeSide moving = newest_first ? &Range::to : &Range::from;
  std::int64_t limit = 50;
  TRY(read_parameter(request, "limit", limit, 200));
  Search search{topic, {}, newest_first, 16 << 10};
  auto ranges = select_events(request, cluster, topic, search.filter);
  if (!ranges) return ranges.error();
  out.put("end", cursor_of(*ranges, &Range::to));
  TRY(apply_cursor(request.parameter("cursor"), *ranges, moving));
  Scan scan(cluster, std::move(search), *ranges);
  const auto found = search_step(scan, limit);
  if (!found) return found.error();
  out.put_rows("messages", *found);
  put_progress(out, total_size(*ranges), scan.remaining(), moving);
  return Ok{};
}

// The header must not change between two steps. So each step is told the columns that are known, and returns them with
// those that it has found; if they have grown, the caller starts again.
Status write_sheet(Document& out, const http::Request& request, Cluster& cluster, const std::string& topic) {
  Search search{topic};
  auto ranges = select_events(request, cluster, topic, search.filter);
  if (!ranges) return ranges.error();
  TRY(apply_cursor(request.parameter("until"), *ranges, &Range::to));
  out.put("end", cursor_of(*ranges, &Range::to));
  TRY(apply_cursor(request.parameter("cursor"), *ranges, &Range::from));
  Scan scan(cluster, std::move(search), *ranges);
  const auto found = search_step(scan, INT32_MAX);
  if (!found) return found.error();

  EventSheet sheet({.time_text = time_writer(request), .open_ended = request.parameter("other") == "true"});
  if (const auto known = request.parameter("columns"); !known.empty()) sheet.learn({.value = std::string(known)});
  for (const Event& event : *found) sheet.learn(event);
  csv::Writer rows(separator_of(request));
  sheet.write_header(rows);
  out.put("header", csv::byte_order_mark + rows.take());
  for (const Event& event : *found) TRY(sheet.write_row(event, rows));
  out.put("csv", rows.take());
  out.put("events", std::ssize(*found));
  out.put("columns", document([&](Document& columns) {
            for (const std::string& name : sheet.fields()) columns.put(name, 0);
          }));
  out.put("other", sheet.has_other());
  put_progress(out, total_size(*ranges), scan.remaining(), &Range::from);
  return Ok{};
}

Status write_series(Document& out, const http::Request& request, Cluster& cluster, const std::string& topic) {
  std::int64_t step_ms = 1;
  TRY(read_parameter(request, "step_ms", step_ms, INT64_MAX / 2));
  Filter filter{.whole_key = true};
  auto ranges = select_events(request, cluster, topic, filter);
  if (!ranges) return ranges.error();
  TRY(apply_cursor(request.parameter("cursor"), *ranges, &Range::from));

  Series series(std::string(request.parameter("field")), std::max<std::int64_t>(1, step_ms));
  const Reader::Visit add = [&](const EventView& event) {
    if (filter.matches(event)) series.add(event);
    return true;
  };
  Reader reader(cluster);
  const std::int64_t before = total_size(*ranges);
  const Instant deadline = io::boottime_now() + step_time;
  for (Range& range : *ranges)
    while (range.size() > 0 && io::boottime_now() < deadline)
      TRY(cluster.retrying([&] { return reader.read_some(topic, range, add); }));
  describe(out, series);
  out.put("end", cursor_of(*ranges, &Range::to));
  put_progress(out, before, *ranges, &Range::from);
  return Ok{};
}

}  // namespace edgelog::cli
