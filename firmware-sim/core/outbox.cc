#include "firmware-sim/core/outbox.h"

#include <algorithm>

#include "common/base/assert.h"

namespace edgelog::firmware {
namespace {
constexpr Duration resend_gap = milliseconds(200);  // one answer to a hole, not one for each number behind it
}

Outbox::Outbox(const OutboxConfig& config, std::uint64_t seed) : config_(config), window_(config.backoff, seed) {
  ASSERT(config_.capacity > 0 && config_.in_flight > 0);
  // A number that comes behind a greater one is taken for a repeat: numbered devices wait for each acknowledgement.
  window_.set_limit(config_.kind == SourceKind::numbered ? 1 : config_.in_flight);
  window_.restart(1);
}

std::uint64_t Outbox::make() {
  if (full()) {
    ++oldest_;
    window_.answered_through(oldest_ - 1);  // it cannot be sent again
    if (window_.empty() && window_.begin() < oldest_) window_.restart(oldest_);
  }
  const std::uint64_t number = next_++;
  settle();
  return number;
}

// The window follows the store: nothing below oldest_, and as many admitted as may be on their way.
void Outbox::settle() {
  if (window_.empty()) window_.restart(std::max(window_.begin(), oldest_));
  while (window_.end() < next_ && window_.has_room()) window_.admit();
  ASSERT(oldest_ <= next_ && window_.end() <= next_ && window_.begin() >= oldest_);  // F1
}

void Outbox::sent(std::uint64_t number, Instant now) {
  highest_sent_ = std::max(highest_sent_, number);
  if (config_.kind == SourceKind::ring && window_.sendings(number) > 0) {
    copied_through_ = highest_sent_;
    // If the agent lacks the oldest event, it has refused all later ones.
    if (number == window_.begin()) window_.resend_all();
  }
  window_.sent(number, now);
}

void Outbox::handed_over(std::uint64_t number) {
  if (config_.kind == SourceKind::ring || !window_.answered(number)) return;
  oldest_ = window_.begin();
  settle();
}

std::optional<Notice> Outbox::confirmed(std::uint64_t through, Instant now) {
  if (config_.kind != SourceKind::ring || through >= next_) return std::nullopt;  // never made: not for us
  const bool repeated = through + 1 <= oldest_;
  const bool behind = through < confirmed_ || through + 1 < oldest_;
  confirmed_ = std::max(confirmed_, through);
  if (!repeated) {
    window_.answered_through(through);
    oldest_ = through + 1;
    settle();
    return std::nullopt;
  }
  // F4: the agent answers a copy as it answers a hole, so sending again for that answer would never end.
  if (!behind && copied_through_ && through <= *copied_through_) return std::nullopt;
  if (window_.empty() || now - resent_at_ < resend_gap) return std::nullopt;
  resent_at_ = now;
  window_.resend_all();
  if (!behind) return std::nullopt;
  return Notice{confirmed_, oldest_ - 1};
}

}  // namespace edgelog::firmware
