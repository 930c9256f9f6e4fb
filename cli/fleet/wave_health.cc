#include "cli/fleet/wave_health.h"

#include <algorithm>
#include <utility>

#include "common/uplink/names.h"

namespace edgelog::ops::cli {
namespace {

constexpr std::int64_t lasting_run_ms = 3'600'000, restarts_allowed = 2, stray_dead_letters_max = 2;
constexpr Duration link_gap_max = seconds(30);

}  // namespace

SiteSigns signs_of(const KnownSite& site, const Agent* agent) {
  if (agent == nullptr || !site.record) return {};
  const Report& report = *agent->report;
  SiteSigns signs{agent->connected() && report.seen_ms >= report.since_ms, site.record->report.run};
  for (const Stream& stream : report.streams) {
    constexpr std::int64_t count_max = std::int64_t{1} << 48;  // A site's numbers must not overflow the sum.
    if (stream.topic == uplink::dead_letter_topic)
      signs.dead_letters = std::clamp<std::int64_t>(stream.received, 0, count_max);
    if (!stream.topic.starts_with("edgelog."))
      signs.events += std::clamp<std::int64_t>(stream.acknowledged, 0, count_max);
  }
  signs.has_lasted = report.seen_ms - lasting_run_ms >= site.record->received_ms;  // Each start brings a report.
  signs.heartbeat_ms = report.seen_ms;
  signs.report_ms = site.record->received_ms;
  return signs;
}

bool has_vanished(const SiteLog& log, const std::string& agent) {
  return !log.is_online(agent) && !signs_of(log.site(agent), find_named(log.snapshot().agents, agent)).has_lasted;
}

void HealthHistory::note(Instant now, const SiteSigns& signs) {
  if (const std::string former = std::exchange(run_, signs.run); !former.empty() && former != run_) {
    ++restarts_;
    is_watched_ = true;
    run_seen_at_ = healthy_at_ = never;
    heartbeat_at_end_ms_.reset();
  }
  if (!signs.heard) return;
  run_seen_at_ = std::min(run_seen_at_, now);
  if (!heartbeat_at_end_ms_ && now - run_seen_at_ >= trial_) heartbeat_at_end_ms_ = signs.heartbeat_ms;
  // An older heartbeat lacks the last dead letters of what the site ran before.
  if (at_last_event_ && at_last_event_->heartbeat_ms < at_last_event_->report_ms) {
    at_last_event_->heartbeat_ms = signs.heartbeat_ms;
    at_last_event_->dead_letters = signs.dead_letters;
  }
  if (at_last_event_ && at_last_event_->events == signs.events) return;
  stores_ = stores_ || (at_last_event_ && at_last_event_->events < signs.events);
  at_last_event_ = signs;
  event_at_ = now;
}

// A dead site counts as online for a while, and the first heartbeat after a crash may overtake the report that tells of
// the restart. So only one more heartbeat proves that the site has stayed up.
bool HealthHistory::has_outlived_watch(const SiteSigns& signs) const {
  return !is_watched_ || (heartbeat_at_end_ms_ && *heartbeat_at_end_ms_ != signs.heartbeat_ms);
}

std::optional<SiteOutcome> HealthHistory::doubt(Instant now, const SiteSigns& signs) const {
  if (!signs.heard) return SiteOutcome{"silent", "it has gone offline after its trial"};
  if (now - event_at_ >= trial_ && signs.dead_letters - at_last_event_->dead_letters > stray_dead_letters_max)
    return SiteOutcome{"unhealthy", "it makes dead letters, and stores no events"};
  if (is_watched_ && now - run_seen_at_ < trial_)
    return SiteOutcome{"unhealthy", "it has not stayed up for the length of a trial"};
  return std::nullopt;
}

SiteHealth HealthHistory::observe(Instant now, const SiteSigns& signs) {
  using State = SiteHealth::State;
  if (signs.left) return {signs.left->state == "reverted" ? State::failed : State::excused, *signs.left};
  note(now, signs);
  if (restarts_ > restarts_allowed) return {State::failed, {"unhealthy", "it keeps restarting"}};
  auto why = doubt(now, signs);
  if (!why) healthy_at_ = now;
  // Sites on bad links are never all online at one instant. One that is away proves nothing, though.
  const bool was_just_healthy = healthy_at_ != never && now - healthy_at_ < link_gap_max;
  if (!why || (!signs.heard && was_just_healthy))
    return {State::healthy, {}, stores_ && !why && has_outlived_watch(signs)};
  return {!signs.heard && signs.has_lasted ? State::excused : State::doubtful, std::move(*why)};
}

void HealthHistory::end_check() {
  stores_ = false;
  healthy_at_ = never;
}

}  // namespace edgelog::ops::cli
