#include "edge-agent/agent/link_shortfall.h"

#include <fmt/format.h>

#include <algorithm>

namespace edgelog::agent {
namespace {

constexpr Duration shortfall_period = seconds(120);
constexpr std::size_t shortfall_periods = 3;

bool is_at_its_limit(const StreamStatus& stream) {
  return stream.state.bytes >= stream.bytes_max - stream.bytes_max / 8;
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
    if (periods_.size() > shortfall_periods) periods_.pop_front();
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
// has reached its limit grows no further, and the problem stays then.
void LinkShortfall::conclude(const Observation& seen) {
  const Period& last = periods_.back();
  if (last.full == 0 || 4 * last.full < last.connected) {
    periods_.clear();
    return problem_.clear();
  }
  if (periods_.size() < shortfall_periods) return;
  const std::int64_t first = periods_[0].events, second = periods_[1].events;
  const bool grows = first < last.events && (!problem_.empty() || (first < second && second < last.events));
  const bool no_room = seen.room_bytes <= 0 || std::ranges::any_of(seen.streams, is_at_its_limit);
  if (!grows && (!no_room || problem_.empty())) return problem_.clear();
  problem_ = fmt::format("this site makes more than its link carries ({}), and {}: send less, or get a faster link",
                         rough_rate(seen.link_bytes_per_second), no_room ? "its disk is full" : outlook(seen));
}

// The first limit to be reached counts: that of a stream, or that of the whole log.
std::string LinkShortfall::outlook(const Observation& seen) const {
  const Period &first = periods_.front(), &last = periods_.back();
  const std::int64_t elapsed_s = to_millis(last.began - first.began) / 1000;
  const auto bytes_in = [](const Period& period, const std::string& topic) {
    const auto found = period.bytes.find(topic);
    return found == period.bytes.end() ? 0 : found->second;
  };
  std::int64_t left_s = INT64_MAX, growth = 0;
  for (const StreamStatus& stream : seen.streams) {
    const std::int64_t grown = bytes_in(last, stream.state.topic) - bytes_in(first, stream.state.topic);
    growth += grown;
    if (grown > 0) left_s = std::min(left_s, (stream.bytes_max - stream.state.bytes) / grown * elapsed_s);
  }
  if (growth > 0) left_s = std::min(left_s, seen.room_bytes / growth * elapsed_s);
  return left_s == INT64_MAX ? "its disk fills slowly" : "its disk will be full in about " + rough_time(left_s);
}

}  // namespace edgelog::agent
