#pragma once
// Whether this run of the agent delivers, which is what its launcher judges it by. Pure.
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/fleet/records.h"
#include "edge-agent/upgrade/input_history.h"

namespace edgelog::upgrade {

class Delivery {
 public:
  struct Stream {
    std::string topic;
    bool has_backlog = false, awaits_answer = false;
  };
  struct Seen {
    bool answered = false;                     // A gateway has sent something to this run.
    std::int64_t taken = 0, acknowledged = 0;  // events, since the start
    std::vector<fleet::Remark> problems = {};  // the reasons of /readyz
    std::vector<Stream> streams = {};
    std::vector<InputFigures> inputs = {};  // since the start
  };

  // `offer`: the one that is undecided, if any. Either this run is on trial for it, or it is the former version.
  Delivery(std::optional<Offer> offer, bool on_trial)
      : expects_events_(offer && offer->expects_events),
        before_(offer ? offer->inputs : std::vector<InputFigures>()),
        trial_(on_trial ? std::move(offer) : std::nullopt) {}
  // About once a second. Returns why it does not deliver; empty: it does.
  std::string problem(Instant now, const Seen& seen);

  // Whether events have come so steadily that a trial of this length without any shows a fault.
  bool is_steady(Instant now, Duration trial) const { return taken_.is_steady(now, trial); }
  std::vector<InputFigures> inputs_lately(Instant now, Duration trial) const { return history_.lately(now, trial); }
  // Whether an outage would explain that result of trouble().
  static bool is_of_link(std::string_view problem);

  // Events wait no longer than this on trial, so that the trial sees them arrive.
  static Duration linger_max(Duration trial) { return Duration{trial.value() / 4}; }

 private:
  bool is_new(const std::string& subject) const;
  bool is_due(const Stream& stream) const;
  std::string problem_of_inputs(const Seen& seen) const;

  const bool expects_events_;
  const std::vector<InputFigures> before_;
  const std::optional<Offer> trial_;
  Rhythm taken_;
  InputHistory history_;
  std::int64_t acknowledged_ = 0;
  Instant progressed_at_{};
};

}  // namespace edgelog::upgrade
