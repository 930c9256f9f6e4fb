#pragma once
// Which faults exist in this seed, and how often: drawn once, so that each seed is another mixture (swarm).
#include <array>

#include "edge-agent/core/config.h"
#include "tests/sim/edge/base.h"
#include "tests/sim/edge/log_model.h"

namespace edgelog::sim::edge {

// As long as any copy of a batch lives on its way: 40 s of MQTT, 60 s in a gateway, 35 s to the log.
inline constexpr Duration copy_lives = seconds(135);

struct LinkPlan {
  static constexpr std::int32_t reading_bytes = 100;   // extra, of each event of the backlog
  static constexpr Duration first_dial = seconds(15);  // the backlog is there by then

  std::int64_t bytes_per_second = 0;  // 0: the link is not thin
  Duration round_trip{0};
  std::int64_t buffer_bytes = 0;
  bool tls = false;
  Duration life{0};          // from dialling to the reset; 0: there is none
  Duration sending_time{0};  // the part of it in which events can go
  std::int64_t backlog_events = 0;
  std::int32_t picture_bytes = 0;  // of one of them
  bool is_only_fault = false;

  bool is_thin() const { return bytes_per_second > 0; }
  bool resets() const { return life > Duration{0}; }
  Duration time_for(std::int64_t bytes) const { return microseconds(bytes * 1'000'000 / bytes_per_second); }
  // TCP, TLS with its certificates, CONNECT and SUBSCRIBE.
  Duration handshake() const {
    return Duration{(tls ? 4 : 3) * round_trip.value() + time_for(tls ? 4000 : 400).value()};
  }
};

struct Plan {
  // Of a thousand messages.
  std::uint64_t uplink_loss = 0, uplink_repeat = 0, uplink_delay = 0, uplink_reorder = 0;
  std::uint64_t site_loss = 0, site_repeat = 0;
  std::uint64_t answer_lost = 0, produce_slow = 0, stale_leader = 0, look_slow = 0;
  std::uint64_t forged = 0;            // messages at gateways, of a thousand
  std::uint64_t crash_per_effect = 0;  // of a hundred thousand effects
  std::uint64_t commit_fails = 0;
  std::uint64_t answers_gathered = 0;  // messages of gateways that wait for more of them, of a thousand
  std::uint64_t log_damaged = 0;       // of a hundred crashes: after it, events are missing in the agent's log
  std::uint64_t batch_damaged = 0;     // of a hundred crashes: after it, a batch's bytes are others
  bool slow_disk = false;
  // Mean time between such events; 0: never.
  Duration uplink_cut{0}, site_killed{0}, agent_crash{0}, gateway_crash{0}, gateway_pause{0}, shard_moves{0};
  Duration leader_change{0}, put_back{0}, unavailable{0}, unlisted{0}, device_reboot{0}, clock_jump{0}, image{0},
      restore{0}, partitions_added{0}, gateway_clock{0}, short_of_space{0}, gateway_cut{0};
  bool lose_tails = false;
  bool small_bound = false, small_age = false, small_messages = false, small_log = false, small_sources = false;
  std::uint32_t handed_max = 20;
  agent::WhenFull when_full = agent::WhenFull::drop_oldest;  // of the doors
  std::int64_t modulus = 0;                                  // of numbered devices
  std::size_t site_queue = 1000, site_window = 20;           // of the site's server: messages kept, and unacknowledged
  LogRules rules;
  Duration safety = seconds(600);
  int devices = 4, partitions = 1;
  std::int64_t ring = 1024;
  bool two_agents = false;
  bool idles = false;     // the seed ends with an idle time and an election
  bool ordinary = false;  // processes restart and leaders change, but nothing is restored, dropped, refused or old
  Duration round_linger = milliseconds(2);
  Duration deletion_linger{0};
  bool flash = false;
  bool senders_wait = false;         // the input hurries each commit, as the proxy does on other disks
  std::int64_t site_rate = 0;        // bytes a second that gateways allow a site; 0: the default, which none reaches
  Duration pace = seconds(2);        // mean time between a device's messages
  std::size_t receive_maximum = 20;  // publishes that an agent's MQTT client takes before the server answers
  LinkPlan link;
  Duration keep_delivered{0};
  std::uint64_t copies_lost = 0;                // of a thousand crashes: a power cut takes the newest copies
  bool only_restores = false;                   // The log refuses and expires nothing, and no site has a second life.
  std::map<std::string, WallMillis> deletions;  // that gateways tell of, all before `first_restore`
  Duration first_restore{0};
  // Until then, the gateways are of 0.10: they read edgelog.origin only in its binary form, and ask for no other.
  Instant gateways_upgraded{};
  bool old_first_agent = false;  // It writes only the binary form.
};
Plan draw_plan(Prng& random, Prng& forger);
// The sites keep copies, and the log is restored often and far back.
Plan draw_refill_plan(Prng& random, Prng& forger, WallMillis start);
// It has chance of its own, so the rest of a seed is the same with each form.
Plan with_origin_forms(Plan plan, std::uint64_t seed);

}  // namespace edgelog::sim::edge
