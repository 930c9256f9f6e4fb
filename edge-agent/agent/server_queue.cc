#include "edge-agent/agent/server_queue.h"

#include <algorithm>
#include <utility>

namespace edgelog::agent {
namespace {

// A queue that has overflowed was full. Mosquitto's holds 1,000 messages by default, and nobody sets fewer than ten.
constexpr std::uint64_t usual_queue = 1000, small_queue = 10;
constexpr Duration queue_arrives_within = seconds(2), sum_arrives_within = seconds(70), others_drop_for = seconds(600);

}  // namespace

bool ServerQueue::others_drop(Instant now) const {
  return others_dropped_at_ && now < *others_dropped_at_ + others_drop_for;
}

void ServerQueue::waited(std::optional<Instant> from, Instant now) {
  if (!wait_ || now > wait_->until + sum_arrives_within) wait_ = Rush{from, now};
  wait_->until = now;
}

void ServerQueue::received(Instant now, std::uint64_t messages) {
  if (wait_ && now <= wait_->until + queue_arrives_within) {
    wait_->messages += messages;
    return;
  }
  if (now >= second_.until) second_ = {now + seconds(-1), now + seconds(1)};
  second_.messages += messages;
  if (second_.messages < usual_queue) return;
  if (!burst_ || now > burst_->until + sum_arrives_within) burst_ = second_;
  burst_->until = now;
}

void ServerQueue::dropped(Instant now, std::uint64_t count) {
  constexpr std::uint64_t count_max = std::uint64_t{1} << 40;
  if (dropped_ == 0) dropped_at_ = now;
  dropped_ += std::min(count, count_max);
}

std::optional<ServerQueue::Drop> ServerQueue::attribute_drop(Instant now, bool is_last_call) {
  if (dropped_ == 0 || (now < dropped_at_ + queue_arrives_within && !is_last_call)) return std::nullopt;
  const auto count = static_cast<std::int64_t>(std::exchange(dropped_, 0));
  if (wait_ && dropped_at_ <= wait_->until + sum_arrives_within &&
      wait_->messages >= (others_drop(now) ? usual_queue : small_queue)) {
    const Instant until = std::max(wait_->until + queue_arrives_within, burst_ ? burst_->until : Instant{});
    return Drop{true, wait_->from, std::min(now, until), count};
  }
  if (burst_ && dropped_at_ <= burst_->until + sum_arrives_within)
    return Drop{!others_drop(now), burst_->from, burst_->until, count};
  others_dropped_at_ = now;
  return std::nullopt;
}

}  // namespace edgelog::agent
