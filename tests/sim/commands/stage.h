#pragma once
// What all parts of a run share: the edge simulator's clock and chance, the seed's plan, and the cloud's log.
#include <optional>

#include "common/fleet/bookmark.h"
#include "gateway/core/command_log.h"
#include "tests/sim/edge/base.h"

namespace edgelog::sim::commanding {

enum class Fault : std::uint8_t {
  message_lost,
  message_repeated,
  message_delayed,
  link_reset,
  agent_crash,
  agent_stop,
  image_restored,
  box_replaced,
  twins,
  slow_disk,
  full_disk,
  device_away,
  publish_failed,
  gateway_crash,
  shard_moved,
  gateway_lags,
  write_failed,
  log_restored,
  sender_clock,
  not_allowed,
  handovers_deleted,
  count
};
enum class Check : std::uint8_t {
  at_most_once,
  in_order,
  never_late,
  no_history,
  allowed,
  noted_first,
  twins_idle,
  outcome_true,
  has_outcome,
  arrives,
  count
};
const std::vector<std::string>& fault_names();
const std::vector<std::string>& check_names();

inline constexpr const char* command_topic = "setpoints";
inline constexpr const char* site_name = "ams";
inline constexpr const char* agent_name = "ams-1";
// A gateway hears of a restore and of twins within this time.
inline constexpr Duration learning_time = seconds(3);

struct Log {
  gateway::CommandTopic topic;
  std::vector<gateway::LoggedCommand> commands = {};
  std::vector<gateway::Handover> handovers = {};
  std::vector<fleet::CommandOutcome> outcomes = {};
  std::size_t handovers_start = 0;  // Those before it are deleted.
  fleet::Bookmark bookmark = {};
};

class Stage : public edge::Base {
 public:
  Stage(std::uint64_t seed, Trace& trace) : Base(seed, trace) {
    now = Instant{} + seconds(1);
    faults.assign(static_cast<std::size_t>(Fault::count), 0);
    checks.assign(static_cast<std::size_t>(Check::count), 0);
    for (std::size_t i = 0; i < faults.size(); ++i) enabled_.push_back(!calm && random.chance(2, 3));
    log.topic = {seconds(random.between(20, 200)), wall(), LeaderEpoch{1}};
  }

  const bool calm = random.chance(1, 10);  // without any fault
  const Duration expires = seconds(random.between(5, 150));
  const Duration latency = random.chance(1, 3) ? milliseconds(random.between(200, 900)) : milliseconds(2);
  bool healed = false;
  Log log;

  Duration lifetime() const { return std::min(expires, log.topic.wait); }
  // Whether the fault happens now; if so, it is counted.
  bool strikes(Fault fault, std::uint64_t of_thousand = 1000) {
    const auto at = static_cast<std::size_t>(fault);
    if (healed || !enabled_[at] || !chance(of_thousand)) return false;
    ++faults[at];
    return true;
  }
  void expect(Check kind, bool held, const std::string& what) {
    const auto at = static_cast<std::size_t>(kind);
    ++checks[at];
    if (!held) fail(fmt::format("{}: {}", check_names()[at], what));
  }
  // Carries one message over the site's uplink.
  void carry(const std::function<void()>& arrive) {
    if (strikes(Fault::message_lost, 50)) return;
    for (int copies = strikes(Fault::message_repeated, 50) ? 2 : 1; copies > 0; --copies)
      after(strikes(Fault::message_delayed, 80) ? between(latency, seconds(60)) : latency, arrive);
  }

 private:
  std::vector<bool> enabled_;  // by fault
};

}  // namespace edgelog::sim::commanding
