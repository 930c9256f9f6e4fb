#pragma once
// Whether the sites that have taken a version or a bundle are healthy now, by their heartbeats and reports
// (docs/internals/decisions/rollouts.md). Pure.
#include <map>
#include <optional>
#include <string>

#include "cli/fleet/order_sender.h"

namespace edgelog::ops::cli {

// One look at a site.
struct SiteSigns {
  bool heard = false;  // It is online, and has sent a heartbeat on this connection.
  std::string run = {};
  std::int64_t events = 0, dead_letters = 0;  // of all time
  std::optional<SiteOutcome> left = {};       // It no longer runs what was rolled out.
  bool has_lasted = false;                    // It was last heard after an hour without a restart.
  std::int64_t heartbeat_ms = 0;
  std::int64_t report_ms = 0;  // when it last told what it runs
};
// All but `left`. `agent` may be null.
SiteSigns signs_of(const KnownSite& site, const Agent* agent);
// It is offline, and had not lasted, so what it runs may be the cause.
bool has_vanished(const SiteLog& log, const std::string& agent);

struct SiteHealth {
  enum class State : std::uint8_t {
    healthy,
    excused,   // It says nothing about the rollout, so it is neither a proof nor a failure.
    doubtful,  // It may yet recover.
    failed,
  };
  State state = State::healthy;
  SiteOutcome outcome = {};  // of the last two states
  bool stores = false;       // A real event has been acknowledged since the last check ended.
};

// Follows one site for as long as the command runs.
class HealthHistory {
 public:
  // With `is_watched`, the site must first stay up for the length of a trial, as each must after a restart.
  HealthHistory(Duration trial, bool is_watched) : trial_(trial), is_watched_(is_watched) {}

  SiteHealth observe(Instant now, const SiteSigns& signs);
  void end_check();

 private:
  void note(Instant now, const SiteSigns& signs);
  bool has_outlived_watch(const SiteSigns& signs) const;
  std::optional<SiteOutcome> doubt(Instant now, const SiteSigns& signs) const;

  Duration trial_;
  bool is_watched_, stores_ = false;
  std::optional<SiteSigns> at_last_event_;
  std::optional<std::int64_t> heartbeat_at_end_ms_;  // the newest one when the watch ended
  std::string run_;
  std::int64_t restarts_ = 0;
  Instant run_seen_at_ = never, event_at_{}, healthy_at_ = never;
};

}  // namespace edgelog::ops::cli
