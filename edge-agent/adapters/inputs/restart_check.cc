#include "edge-agent/adapters/inputs/restart_check.h"

namespace edgelog::agent {
namespace {

constexpr Duration uptime_comes_within = seconds(70), drop_count_follows_within = seconds(1);
// Up to 2.0.15, Mosquitto's count of drops expires a minute after its last change.
constexpr std::int64_t drop_count_lasts_s = 50;
constexpr std::uint64_t smallest_default_queue = 100;

}  // namespace

void RestartCheck::begin(WallMillis read_until) {
  phase_ = Phase::connecting;
  read_until_ = read_until;
}

void RestartCheck::subscribed(Instant now, bool session_kept) {
  if (phase_ != Phase::connecting) return;
  phase_ = session_kept ? Phase::asking : Phase::in_doubt;
  subscribed_at_ = now;
}

void RestartCheck::observe_uptime(Instant now, std::int64_t uptime_s) {
  if (phase_ != Phase::asking) return;
  phase_ = Phase::told;
  told_at_ = now;
  uptime_s_ = uptime_s;
}

void RestartCheck::doubt() {
  if (phase_ != Phase::proved) phase_ = Phase::in_doubt;
}

void RestartCheck::review(Instant now, std::optional<WallMillis> time) {
  if (phase_ == Phase::asking && now - subscribed_at_ > uptime_comes_within) doubt();
  if (phase_ != Phase::told || !time || now - told_at_ < drop_count_follows_within) return;
  const auto away_s = [&](Instant at) { return (time->value() - to_millis(now - at) - read_until_.value()) / 1000; };
  const bool has_run_throughout = away_s(told_at_) >= 0 && uptime_s_ > away_s(told_at_);
  const bool shows_drops = has_drop_count_ || away_s(subscribed_at_) < drop_count_lasts_s;
  phase_ = has_run_throughout && (shows_drops || received_ < smallest_default_queue) ? Phase::proved : Phase::in_doubt;
}

}  // namespace edgelog::agent
