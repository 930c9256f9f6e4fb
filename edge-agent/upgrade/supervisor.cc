#include "edge-agent/upgrade/supervisor.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace edgelog::upgrade {
namespace {

constexpr Duration tick_step_max = seconds(5), migration_timeout = seconds(900);
constexpr Duration grace = seconds(30);  // A short outage at the very end of a trial does not fail it.

// A small machine may need minutes to read a long backlog.
Duration start_timeout(Duration trial) { return std::clamp(trial, seconds(20), seconds(300)); }
Duration silence_timeout(Duration trial) { return std::clamp(trial, seconds(20), seconds(60)); }

}  // namespace

Supervisor::Supervisor(State state, fleet::Version installed, bool consents, Ports ports)
    : state_(std::move(state)), installed_(std::move(installed)), consents_(consents), ports_(std::move(ports)) {}

const fleet::Version& Supervisor::kept() const { return is_newer(state_.good, installed_) ? state_.good : installed_; }

bool Supervisor::needs(const fleet::Version& version) const {
  if (!is_newer(version, installed_)) return false;
  const bool open = is_undecided(state_.phase) || is_switching(state_.phase);
  if (version == state_.good || (open && version == state_.version)) return true;
  const auto offer = ports_.offer();
  return consents_ && offer && offer->serial > state_.serial && offer->version == version;
}

Result<Start> Supervisor::settled_start() const {
  if (!is_newer(state_.good, installed_)) return Start{Role::installed, installed_};
  const auto files = ports_.check(Role::good, state_.good, state_.good_release);
  if (files) return Start{Role::good, state_.good, *files};
  return Error{Code::corrupt, fmt::format("cannot start version {0}: {1}. The installed version {2} is too old for "
                                          "this site's log; install {0} or a later one by hand",
                                          state_.good.number, files.error().what, installed_.number)};
}

Result<Start> Supervisor::next_start() {
  run_ = Run{};
  if (is_switching(state_.phase) && !is_newer(state_.version, installed_))
    enter(Phase::refused, fmt::format("the site has version {} already", installed_.number));
  if (state_.phase == Phase::passed)
    if (auto start = begin_migration()) return std::move(*start);
  take_offer();
  if (is_undecided(state_.phase) && keep_offer() && state_.phase == Phase::trial)
    if (auto start = begin_trial()) return std::move(*start);
  auto start = settled_start();
  if (!start && state_.phase == Phase::retreat) enter(Phase::passed, "");
  if (!start && is_trial_paused(state_.phase) && repeat_trial()) {
    run_ = Run{};
    if (auto again = begin_trial()) return std::move(*again);
  }
  return start;
}

bool Supervisor::take_offer() {
  auto offer = ports_.offer();
  if (!offer || offer->serial <= state_.serial || is_switching(state_.phase)) return false;
  if (!commit({state_.good, state_.good_release, offer->serial, offer->version, offer->release, Phase::trial}))
    return false;
  offer_ = std::move(*offer);
  return true;
}

// Ends an undecided offer that no longer holds.
bool Supervisor::keep_offer() {
  auto offer = ports_.offer();
  if (!consents_)
    enter(Phase::reverted, "upgrades were switched off at the site");
  else if (!offer || offer->serial != state_.serial || offer->version != state_.version)
    enter(Phase::reverted, "the agent has taken its offer back");
  else if (!is_newer(offer->version, kept()))
    enter(Phase::refused, fmt::format("the site has version {} already", kept().number));
  else
    offer_ = std::move(*offer);
  return is_undecided(state_.phase);
}

std::optional<Start> Supervisor::begin_trial() {
  if (state_.starts >= starts_max) {
    enter(Phase::reverted, fmt::format("its trial was interrupted {} times", starts_max));
    return std::nullopt;
  }
  const auto files = ports_.check(Role::trial, state_.version, state_.release);
  if (!files) {
    enter(Phase::refused, files.error().what);
    return std::nullopt;
  }
  State counted = state_;
  ++counted.starts;
  if (!commit(counted)) {  // U3
    postpone("the launcher could not write its state");
    return std::nullopt;
  }
  run_.on_trial = true;
  return Start{Role::trial, offer_.version, *files};
}

std::optional<Start> Supervisor::begin_migration() {
  const auto files = ports_.check(Role::good, state_.version, state_.release);
  if (!files) {
    enter(Phase::retreat, files.error().what);
    return std::nullopt;
  }
  run_.migrates = true;
  return Start{Role::good, state_.version, *files};
}

void Supervisor::tick(Instant now) {
  if (run_.ticked != never) run_.age = run_.age + std::min(now - run_.ticked, tick_step_max);
  run_.ticked = now;
  if (run_.verdict != Verdict::run) return;
  if (run_.on_trial) return tick_on_trial();
  if (run_.migrates && !run_.vitals && run_.age >= Instant{} + migration_timeout) {
    enter(Phase::retreat, "it hung at its first start after the trial");
    run_.verdict = Verdict::kill;
  }
  if (is_trial_paused(state_.phase)) tick_on_former();
}

Duration Supervisor::silence_max() const {
  return run_.vitals ? silence_timeout(offer_.trial) : start_timeout(offer_.trial);
}

void Supervisor::tick_on_former() {
  if (run_.age - run_.heard_at >= silence_max())
    repeat_trial();  // U9
  else if (state_.phase == Phase::doubt && run_.vitals && run_.age >= Instant{} + silence_timeout(offer_.trial))
    postpone(fmt::format("{}; version {} could not deliver either", state_.reason, kept().number));
}

void Supervisor::tick_on_trial() {
  if (run_.age - run_.heard_at >= silence_max()) {
    enter(Phase::reverted, fmt::format("it hung: no sign of life for {} s", to_millis(silence_max()) / 1000));
    run_.verdict = Verdict::kill;
  } else if (run_.age >= Instant{} + offer_.trial + grace && run_.vitals && !run_.vitals->trouble.empty()) {
    enter(Phase::doubt, "it did not deliver within its trial: " + run_.vitals->trouble);
    run_.verdict = Verdict::stop;
  }
}

void Supervisor::heard(const Vitals& vitals) {
  if (run_.verdict != Verdict::run) return;
  const bool delivers = vitals.trouble.empty();
  if (!delivers || !run_.vitals) run_.troubled_at = run_.age;
  run_.heard_at = run_.age;
  run_.vitals = vitals;
  if (run_.on_trial) {
    if (delivers && run_.age >= Instant{} + offer_.trial) pass(vitals);
  } else if (state_.phase == Phase::passed) {
    apply();
  } else if (state_.phase == Phase::retreat) {
    enter(Phase::reverted, state_.reason);
  } else if (vitals.offers && take_offer()) {
    run_.verdict = Verdict::stop;
  } else if (delivers && state_.phase == Phase::doubt) {
    enter(Phase::reverted, state_.reason);
  } else if (delivers && state_.phase == Phase::postponed && run_.age - run_.troubled_at >= offer_.trial) {
    repeat_trial();
  }
}

// The agent starts once more, because only a start outside a trial migrates (U4).
void Supervisor::pass(const Vitals& vitals) {
  run_.verdict = Verdict::stop;
  const Status rehearsed =
      vitals.offers ? ports_.check_rehearsal(state_) : Status(Error{Code::invalid, "it has offered nothing"});
  if (!rehearsed) return enter(Phase::reverted, "it could not rehearse an upgrade: " + rehearsed.error().what);
  State passed = state_;
  passed.phase = Phase::passed;
  passed.events = vitals.events;
  if (!commit(passed)) postpone("the launcher could not write its state");
}

// If the write fails, the next vitals repeat it.
void Supervisor::apply() {
  commit({state_.version, state_.release, state_.serial, state_.version, "", Phase::applied, "", 0, 0, state_.events});
}

void Supervisor::postpone(const std::string& why) {
  if (++state_.postponements > postponements_max)
    return enter(Phase::reverted, fmt::format("{}; it was tried {} times", why, state_.postponements));
  enter(Phase::postponed, why);
}

bool Supervisor::repeat_trial() {
  if (!keep_offer()) return false;
  State again = state_;
  again.phase = Phase::trial;
  again.reason.clear();
  again.starts = 0;
  if (!commit(again)) return false;
  run_.verdict = Verdict::stop;
  return true;
}

bool Supervisor::ended(const Ending& ending) {
  if (run_.verdict != Verdict::run) return true;
  if (run_.on_trial && !ending.interrupted) enter(Phase::reverted, "it " + ending.how);
  if (run_.on_trial || ending.interrupted) return run_.on_trial;
  if (is_trial_paused(state_.phase)) return repeat_trial();  // U9
  if (run_.vitals) return false;
  // The two versions take turns until one opens the log. The service's pause lies between the rounds.
  if (run_.migrates)
    enter(Phase::retreat, fmt::format("it {} at its first start after the trial", ending.how));
  else if (state_.phase == Phase::retreat)
    enter(Phase::passed, "");
  return run_.migrates;
}

// Going back needs no room on the disk: the phase holds even if the write fails. The next launcher then repeats a step.
void Supervisor::enter(Phase phase, std::string reason) {
  state_.phase = phase;
  state_.reason = std::move(reason);
  commit(state_);
}

bool Supervisor::commit(const State& next) {
  if (!ports_.save(next)) return false;
  state_ = next;
  return true;
}

}  // namespace edgelog::upgrade
