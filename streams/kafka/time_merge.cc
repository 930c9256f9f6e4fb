#include "streams/kafka/time_merge.h"

#include <algorithm>
#include <queue>
#include <vector>

namespace edgelog::streams {
namespace {

constexpr std::size_t waiting_overhead = 176;

std::size_t waiting_bytes(const Event& event) {
  return waiting_overhead + event.key.size() + event.value.value_or("").size();
}

}  // namespace

void TimeMerge::add(std::size_t input, const Event& event, Millis now) {
  queues_[input].records.push_back(
      {event, std::string(event.key).append(event.value.value_or("")), std::min(event.time, now)});
  queues_[input].bytes += waiting_bytes(event);
  bytes_ += waiting_bytes(event);
}

Status TimeMerge::drain(const Take& take) {
  using Head = std::pair<Millis, std::size_t>;
  std::priority_queue<Head, std::vector<Head>, std::greater<>> heads;
  Millis known_until = end_of_time;
  const auto look_at = [&](std::size_t input) {
    if (const Queue& queue = queues_[input]; queue.records.empty())
      known_until = std::min(known_until, queue.complete);
    else
      heads.emplace(queue.records.front().time, input);
  };
  for (std::size_t input = 0; input < queues_.size(); ++input) look_at(input);
  while (!heads.empty() && heads.top().first < known_until) {
    const std::size_t input = heads.top().second;
    heads.pop();
    Queue& queue = queues_[input];
    Waiting first = std::move(queue.records.front());
    queue.records.pop_front();
    const std::string_view bytes = first.bytes;
    first.event.key = bytes.substr(0, first.event.key.size());
    if (first.event.value) first.event.value = bytes.substr(first.event.key.size());
    queue.bytes -= waiting_bytes(first.event);
    bytes_ -= waiting_bytes(first.event);
    TRY(take(input, first.event));
    look_at(input);
  }
  return Ok{};
}

std::int64_t TimeMerge::end(std::size_t input) const {
  return empty(input) ? 0 : queues_[input].records.back().event.offset + 1;
}

bool TimeMerge::wants(std::size_t input, bool reading) const {
  const std::size_t share = bytes_max_ / queues_.size();
  return reading ? bytes_ <= bytes_max_ || queues_[input].bytes <= share : queues_[input].bytes <= share / 4;
}

}  // namespace edgelog::streams
