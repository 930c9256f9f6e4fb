#pragma once
// What the launcher and the agent tell each other (docs/internals/formats.md, "The launcher"). The launcher is part of
// the installed program, so it may be years older than the agent: fields may be added, but none may change. Pure.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/fleet/upgrade.h"

namespace edgelog::upgrade {

// NUMBER-BUILT, which also names the version's folder. It is empty for an empty version.
std::string name_of(const fleet::Version& version);
std::optional<fleet::Version> version_named(std::string_view name);
inline bool is_newer(const fleet::Version& one, const fleet::Version& than) { return fleet::compare(one, than) > 0; }

enum class Role : std::uint8_t {
  installed,
  trial,  // It must leave all stored data as the former version can read it.
  good,   // It was downloaded and has passed its trial, so it may migrate unless it is on probation.
};

// How the agent was started. A downloaded version finds it in the environment variable `launch_variable`.
struct Launch {
  Role role = Role::installed;
  int socket = -1;                // to the launcher; -1: nobody supervises this process
  std::string key = {};           // the public key that the site trusts, as PEM; empty: it takes no upgrades
  fleet::Version kept = {};       // on trial: the version to which the site would go back
  std::string digest = {};        // of this version's files; empty: it is not from an archive
  std::string obstacle = {};      // why a site that has consented cannot upgrade
  std::string note = {};          // for the site's report
  bool falls_back = false;        // The launcher knows probations, which that of 0.6 does not.
  bool on_probation = false;      // A good version must leave all stored data as on trial.
  fleet::Version came_from = {};  // on probation: the former version, if that was downloaded too
  bool operator==(const Launch&) const = default;
};
inline constexpr const char* launch_variable = "EDGELOG_LAUNCH";
std::string encode(const Launch& launch);
std::optional<Launch> decode_launch(std::string_view json);

// What one input has made of its messages.
struct InputFigures {
  std::string name;
  std::int64_t mapped = 0, refused = 0;
  bool steady = false;  // in an offer: it has mapped them without a pause
  bool operator==(const InputFigures&) const = default;
};

// The file `offer`: the agent has unpacked a version, and wants it tried. Removing the file takes that back.
struct Offer {
  std::int64_t serial = 0;  // of the order
  fleet::Version version = {};
  std::string release = {};  // signed
  Duration trial{0};
  std::vector<std::string> problems = {};  // the subjects of /readyz that the former version had
  bool expects_events = false;             // The former version took events without a pause.
  std::string former_folder = {};          // This and the next are the base of a difference, for the rehearsal.
  std::string former_digest = {};
  std::vector<InputFigures> inputs = {};  // of the former version, lately
  bool operator==(const Offer&) const = default;
};
std::string encode(const Offer& offer);
std::optional<Offer> decode_offer(std::string_view json);

enum class Phase : std::uint8_t {
  none,
  trial,
  doubt,      // The new version has not delivered. The former one runs, to show whether the link is at fault.
  postponed,  // The former version has not delivered either.
  passed,     // The new version starts once more, outside a trial.
  retreat,    // That start or its probation has failed. The former version runs, unless the log refuses it.
  applied,
  refused,
  reverted,
};
// The former version runs, and the new one may get another trial.
constexpr bool is_trial_paused(Phase phase) { return phase == Phase::doubt || phase == Phase::postponed; }
constexpr bool is_undecided(Phase phase) { return phase == Phase::trial || is_trial_paused(phase); }
// Only the log knows whether the former version can still run.
constexpr bool is_switching(Phase phase) { return phase == Phase::passed || phase == Phase::retreat; }

// The way back from the good version. It stays until that has migrated the log.
struct Probation {
  fleet::Version former = {};       // empty: there is none
  std::string former_release = {};  // signed; empty: the former version was the installed one
  std::int64_t hours_left = 0;      // of running time
  std::int64_t crashes = 0;
  bool operator==(const Probation&) const = default;
};

// The file `state`, which only the launcher writes.
struct State {
  fleet::Version good = {};       // the last version that was applied
  std::string good_release = {};  // signed
  std::int64_t serial = 0;        // This and the rest are of the last offer.
  fleet::Version version = {};
  std::string release = {};
  Phase phase = Phase::none;
  std::string reason = {};
  std::int64_t starts = 0;         // within the present trial
  std::int64_t postponements = 0;  // of trials
  std::int64_t events = 0;         // that were acknowledged in the trial that passed
  Probation probation = {};
  bool operator==(const State&) const = default;
};
std::string encode(const State& state);
std::optional<State> decode_state(std::string_view json);

// The agent sends one each second, once it has opened its log.
struct Vitals {
  std::string problem = {};  // why it does not deliver; empty: it does
  std::int64_t events = 0;   // acknowledged since its start, without dead letters
  bool offers = false;       // The file `offer` has a serial that `state` has not. On trial: the rehearsal's.
  bool of_link = false;      // An outage would explain the trouble.
  bool operator==(const Vitals&) const = default;
};
std::string encode(const Vitals& vitals);
std::optional<Vitals> decode_vitals(std::string_view json);

// The launcher's only message. It is no signal, because systemd signals both processes, and a second signal would end
// the agent at once.
inline constexpr std::string_view stop_message = "stop";
inline constexpr std::size_t message_bytes_max = 4096;

}  // namespace edgelog::upgrade
