#include "edge-agent/core/site_clock.h"

#include <algorithm>
#include <cstdlib>

namespace edgelog::agent {
namespace {

constexpr std::int64_t one_hour_ms = 3'600'000, message_delay_max_ms = 60'000;
constexpr std::int64_t drift_one_in = 5000;       // 200 ppm, several times what a cheap crystal does
constexpr std::int64_t plain_offset_ms = 10'000;  // more than drift or the usual delay explains
constexpr Duration lone_source_wins_after = seconds(600), server_wins_after = seconds(86'400);
constexpr WallMillis latest_gateway_time{9'000'000'000'000};  // Nanoseconds cannot hold a later one.

std::int64_t monotonic_ms(Moment moment) { return to_millis(moment.now - Instant{}); }
std::int64_t wall_base_of(Moment moment) { return moment.wall.value() - monotonic_ms(moment); }
bool bases_agree(std::int64_t a, std::int64_t b) { return std::abs(a - b) <= SiteClock::tolerance_ms; }

}  // namespace

void SiteClock::open(Moment moment, const ClockRow& stored, std::int64_t boot, WallMillis floor) {
  const std::int64_t now_ms = monotonic_ms(moment);
  row_ = stored;
  const WallMillis last_known =
      stored.known ? std::max(floor, WallMillis{stored.base + stored.checked_ms}) : stored.last_known;
  const std::int64_t guess = std::max(moment.wall, floor).value() - now_ms;
  if (stored.boot != boot)
    row_ = {boot, false, false, guess, wall_base_of(moment), now_ms, stored.server_agreed, last_known};
  changed_ = true;
}

// The two clocks are read one after the other, so a base is exact only to a few milliseconds.
WallMillis SiteClock::time(Moment moment) const {
  constexpr std::int64_t jitter_ms = 50;
  if (std::abs(wall_base_of(moment) - row_.base) <= jitter_ms) return moment.wall;
  return WallMillis{row_.base + monotonic_ms(moment)};
}

void SiteClock::observe(Moment moment) {
  observed_ = moment;
  const std::int64_t wall = wall_base_of(moment);
  if (moment.synchronised) return set(moment, wall, true);
  stepped_ = !bases_agree(wall, row_.wall_base) && !bases_agree(wall, row_.base);
}

void SiteClock::observe_gateway_time(Moment moment, WallMillis gateway_time, Duration delay_max) {
  observe(moment);
  if (gateway_time < WallMillis{0} || gateway_time > latest_gateway_time) return;
  const std::int64_t gateway = gateway_time.value() - monotonic_ms(moment), wall = wall_base_of(moment);
  compare(moment, gateway);
  if (moment.synchronised) return;
  const std::int64_t delay_ms = std::min(to_millis(delay_max), message_delay_max_ms);
  const auto fits = [&](std::int64_t base) {
    return base >= gateway - tolerance_ms && base <= gateway + delay_ms + tolerance_ms;
  };
  if (outweighs(moment, gateway)) return set(moment, row_.base, row_.confirmed || (!row_.known && fits(wall)));
  const bool holds = row_.known && fits(row_.base);
  if (bases_agree(wall, gateway) || (fits(wall) && !holds)) {
    leads_since_ = never;
    return set(moment, wall, true);
  }
  if (holds) return follow_drift(moment, gateway);
  // A time that only a gateway has told is as late as that message was.
  const std::int64_t explained_ms = drift_max_ms(moment) + (row_.confirmed ? 0 : message_delay_max_ms);
  if (!row_.known || std::abs(gateway - row_.base) <= explained_ms) return set(moment, gateway, row_.confirmed);
  dispute(moment, gateway);
}

void SiteClock::note_agreement(bool agrees) {
  if (std::exchange(row_.server_agreed, agrees) != agrees) changed_ = true;
}

void SiteClock::compare(Moment moment, std::int64_t gateway_base) {
  const std::int64_t wall = wall_base_of(moment);
  if (bases_agree(wall, gateway_base) || (row_.confirmed && bases_agree(row_.base, gateway_base)))
    note_agreement(true);
  else if (moment.synchronised && std::abs(wall - gateway_base) > plain_offset_ms)
    note_agreement(false);
}

// Only a server that was seen to be right corrects less than a minute, such as the length of a reboot.
bool SiteClock::outweighs(Moment moment, std::int64_t gateway_base) const {
  const bool is_own_time = row_.confirmed || bases_agree(row_.base, wall_base_of(moment));
  return !row_.server_agreed && is_own_time && !stepped_ && std::abs(row_.base - gateway_base) <= skew_tolerated_ms;
}

void SiteClock::follow_drift(Moment moment, std::int64_t gateway_base) {
  const std::int64_t lead_ms = lasting_lead_ms(moment.now, row_.base - gateway_base);
  const bool server_has_moved = row_.confirmed && row_.server_agreed && lead_ms > plain_offset_ms;
  if (server_has_moved) note_agreement(false);
  set(moment, row_.base - (server_has_moved ? 0 : lead_ms), row_.confirmed);
}

std::int64_t SiteClock::drift_max_ms(Moment moment) const {
  return 2 * tolerance_ms + (monotonic_ms(moment) - row_.checked_ms) / drift_one_in;
}

void SiteClock::set(Moment moment, std::int64_t base, bool confirmed) {
  const std::int64_t now_ms = monotonic_ms(moment), wall = wall_base_of(moment), shift_ms = base - row_.base;
  const bool moved = !bases_agree(base, row_.base);
  if (moved && row_.known && now_ms - row_.checked_ms > one_hour_ms && std::abs(shift_ms) <= drift_max_ms(moment))
    drift_ = {shift_ms, WallMillis{row_.base + row_.checked_ms}, WallMillis{row_.base + now_ms}};
  if (moved) leads_since_ = never;
  changed_ = changed_ || moved || !row_.known || confirmed != row_.confirmed || !bases_agree(wall, row_.wall_base) ||
             now_ms / one_hour_ms != row_.checked_ms / one_hour_ms;
  row_ = {row_.boot, true, confirmed, base, wall, now_ms, row_.server_agreed, row_.last_known};
  stepped_ = false;
  disputed_since_ = never;
}

// One message cannot tell a fast clock from a slow link. The quickest message of an hour can.
std::int64_t SiteClock::lasting_lead_ms(Instant now, std::int64_t lead_ms) {
  if (lead_ms <= tolerance_ms * 3 / 2) {
    leads_since_ = never;
    return 0;
  }
  least_lead_ms_ = leads_since_ == never ? lead_ms : std::min(least_lead_ms_, lead_ms);
  leads_since_ = std::min(leads_since_, now);
  return to_millis(now - leads_since_) >= one_hour_ms ? least_lead_ms_ : 0;
}

void SiteClock::dispute(Moment moment, std::int64_t gateway_base) {
  if (row_.confirmed && !stepped_) note_agreement(false);
  disputed_since_ = std::min(disputed_since_, moment.now);
  if (moment.now - disputed_since_ >= (row_.confirmed && !stepped_ ? server_wins_after : lone_source_wins_after))
    set(moment, gateway_base, false);
}

}  // namespace edgelog::agent
