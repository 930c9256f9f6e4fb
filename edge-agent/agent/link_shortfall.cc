#include "edge-agent/agent/link_shortfall.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/base/assert.h"

namespace edgelog::agent {
namespace {

constexpr Duration shortfall_period = seconds(120);
// A trend is three spans of so many periods. Rare large events, such as pictures, show only in the long spans.
constexpr std::array<std::size_t, 3> trend_spans{1, 5, 25};
constexpr std::int64_t noise_seconds = 30;  // a backlog that the link carries in this time proves nothing

bool is_at_its_limit(const StreamStatus& stream) {
  return stream.state.bytes >= stream.bytes_max - stream.bytes_max / 8;
}

// The lowest value in each of the last three spans, the oldest first.
std::array<std::int64_t, 3> lowest_in_spans(const auto& periods, std::size_t span, const auto& value_of) {
  std::array<std::int64_t, 3> lowest{INT64_MAX, INT64_MAX, INT64_MAX};
  for (std::size_t i = 0; i < 3 * span; ++i)
    lowest[i / span] = std::min<std::int64_t>(lowest[i / span], value_of(periods[periods.size() - 3 * span + i]));
  return lowest;
}

// The shortest span over which the backlog grows, or 0. Within minutes, sealing hides the growth of bytes, so the
// shortest span counts events. A new problem needs two steps up, and a known one stays with one.
std::size_t span_of_growth(const auto& periods, std::int64_t link_bytes_per_second, bool is_known) {
  const auto all_bytes = [](const auto& period) {
    std::int64_t sum = 0;
    for (const auto& stream : period.bytes) sum += stream.second;
    return sum;
  };
  const std::int64_t noise = noise_seconds * link_bytes_per_second;
  for (const std::size_t span : trend_spans) {
    if (periods.size() < 3 * span) break;
    const auto bytes = lowest_in_spans(periods, span, all_bytes);
    const auto size = span == 1 ? lowest_in_spans(periods, span, [](const auto& one) { return one.events; }) : bytes;
    const bool is_larger = bytes[2] > noise && size[2] > size[0] + (span == 1 ? 0 : noise);
    if (is_larger && (is_known || (size[0] < size[1] && size[1] < size[2]))) return span;
  }
  return 0;
}

// Coarse, because each new wording costs a report over the thin link.
std::string rough_time(std::int64_t s) {
  constexpr std::int64_t minute = 60, hour = 60 * minute, day = 24 * hour;
  if (s < 2 * hour) return fmt::format("{} minutes", std::max<std::int64_t>(s / minute / 5 * 5, 2));
  return s < 2 * day ? fmt::format("{} hours", s / hour) : fmt::format("{} days", s / day);
}

std::string rough_rate(std::int64_t bytes_per_second) {
  if (bytes_per_second < 1500)
    return fmt::format("{} B/s", std::max<std::int64_t>((bytes_per_second + 50) / 100, 1) * 100);
  return fmt::format("{} KB/s", (bytes_per_second + 500) / 1000);
}

}  // namespace

void LinkShortfall::observe(Instant now, const Observation& seen) {
  if (periods_.empty() || now - periods_.back().began >= shortfall_period) {
    if (!periods_.empty()) conclude(seen);
    periods_.push_back({now});
    if (periods_.size() > 3 * trend_spans.back()) periods_.pop_front();
  }
  Period& period = periods_.back();
  period.connected += seen.connected ? 1 : 0;
  period.full += seen.connected && seen.link_full ? 1 : 0;
  std::int64_t events = 0;
  for (const StreamStatus& stream : seen.streams) {
    events += stream.state.newest - stream.state.oldest;
    std::int64_t& least = period.bytes.try_emplace(stream.state.topic, stream.state.bytes).first->second;
    least = std::min(least, stream.state.bytes);
  }
  period.events = std::min(period.events, events);
}

// A flapping link spends much of each connection on handshakes, so a quarter of its time counts as full. A backlog that
// has reached its limit grows no further, so it is a problem unless it was shrinking from the start.
void LinkShortfall::conclude(const Observation& seen) {
  const Period& last = periods_.back();
  if (last.full == 0 || 4 * last.full < last.connected) {
    periods_.clear();
    return problem_.clear();
  }
  if (periods_.size() < 3) return;
  const bool is_known = !problem_.empty();
  const bool no_room = seen.room_bytes <= 0 || std::ranges::any_of(seen.streams, is_at_its_limit);
  const bool stays_full = no_room && (is_known || periods_[periods_.size() - 3].events <= last.events);
  if (!stays_full && span_of_growth(periods_, seen.link_bytes_per_second, is_known) == 0) return problem_.clear();
  problem_ = fmt::format("this site makes more than its link carries ({}), and {}: send less, or get a faster link",
                         rough_rate(seen.link_bytes_per_second), no_room ? "its disk is full" : outlook(seen));
}

// The first limit to be reached counts: that of a stream, or that of the whole log.
std::string LinkShortfall::outlook(const Observation& seen) const {
  std::size_t span = span_of_growth(periods_, seen.link_bytes_per_second, false);  // two steps give the better estimate
  if (span == 0) span = span_of_growth(periods_, seen.link_bytes_per_second, true);
  ASSERT(span > 0);
  const std::size_t end = periods_.size();
  const std::int64_t elapsed_s = to_millis(periods_[end - span].began - periods_[end - 3 * span].began) / 1000;
  std::int64_t left_s = INT64_MAX, growth = 0;
  for (const StreamStatus& stream : seen.streams) {
    const auto bytes = lowest_in_spans(periods_, span, [&](const Period& period) -> std::int64_t {
      const auto found = period.bytes.find(stream.state.topic);
      return found == period.bytes.end() ? 0 : found->second;
    });
    const std::int64_t grown = bytes[2] - bytes[0];
    growth += grown;
    if (grown > 0) left_s = std::min(left_s, (stream.bytes_max - stream.state.bytes) / grown * elapsed_s);
  }
  if (growth > 0) left_s = std::min(left_s, seen.room_bytes / growth * elapsed_s);
  return left_s == INT64_MAX ? "its disk fills slowly" : "its disk will be full in about " + rough_time(left_s);
}

}  // namespace edgelog::agent
