#include "gateway/bridge/outbox.h"

#include <utility>

#include "common/base/assert.h"
#include "common/uplink/names.h"

namespace edgelog::gateway {
namespace {
// Waiting, in all: those of all batches in hand find room when no more are taken.
constexpr std::size_t answers_max = 131'072;
constexpr std::size_t hold_from = 16'384, go_on_below = 8'192;
constexpr std::size_t message_answers_max = 128;  // in one message: below any packet limit
constexpr std::size_t message_looks_max = 1;      // each may carry thousands of sightings
}  // namespace

Outbox::Messages& Outbox::of(const std::string& agent) {
  while (count_ >= answers_max && !order_.empty()) {
    const auto oldest = order_.front();
    for (const auto& answers : oldest->second) {
      const std::size_t lost = answers.batches.size() + answers.looks.size();
      count_ -= lost;
      metrics_.dropped.add(lost);
    }
    waiting_.erase(oldest);
    order_.pop_front();
  }
  const auto [entry, is_new] = waiting_.try_emplace(agent, 1);
  if (is_new) order_.push_back(entry);
  ++count_;
  changed();
  return entry->second;
}

void Outbox::changed() {
  metrics_.waiting.set(static_cast<std::int64_t>(count_));
  const bool hold = count_ >= (holding_ ? go_on_below : hold_from);
  if (std::exchange(holding_, hold) != hold) uplink_.hold(hold);
}

void Outbox::add(const std::string& agent, uplink::BatchAnswer answer) {
  Messages& messages = of(agent);
  if (messages.back().batches.size() >= message_answers_max) messages.emplace_back();
  messages.back().batches.push_back(std::move(answer));
}

void Outbox::add(const std::string& agent, uplink::LookAnswer answer) {
  Messages& messages = of(agent);
  if (messages.back().looks.size() >= message_looks_max) messages.emplace_back();
  messages.back().looks.push_back(std::move(answer));
}

void Outbox::flush(Instant now, WallMillis wall) {
  retry_at_ = {};
  while (!order_.empty()) {
    const auto next = order_.front();
    ASSERT(!next->second.empty());
    uplink::Answers& message = next->second.front();
    message.gateway_time = wall;
    if (!uplink_.answer(uplink::ack_topic(next->first), uplink::encode(message))) {
      retry_at_ = now + no_place_pause;
      return changed();
    }
    metrics_.messages.add();
    count_ -= message.batches.size() + message.looks.size();
    next->second.pop_front();
    if (!next->second.empty()) continue;
    waiting_.erase(next);
    order_.pop_front();
  }
  ASSERT(count_ == 0);
  changed();
}

}  // namespace edgelog::gateway
