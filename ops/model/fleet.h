#pragma once
// The fleet, from the records of edgelog.fleet (docs/internals/formats.md, "Fleet"). Times are by the gateways' clocks.
#include <map>
#include <memory>
#include <optional>

#include "common/fleet/records.h"
#include "common/json/reader.h"
#include "ops/model/event.h"
#include "ops/model/log.h"

namespace edgelog::ops {

// Of one stream, or of all streams of an agent. Rates need two heartbeats.
struct Flow {
  std::int64_t backlog = unknown, bytes = unknown, oldest_ms = unknown;
  double received_per_s = unknown, sent_per_s = unknown;
};

struct Stream : Flow {
  std::string topic, state, waits_for;
  std::int64_t received = 0, acknowledged = 0;
};

// What an agent last reported.
struct Report : Flow {
  bool online = false;
  bool throttled = false;  // its gateway holds it to its rate
  std::int64_t since_ms = 0, seen_ms = 0, disk_free_bytes = unknown;
  std::int64_t pulse_ms = 0;  // the longest time between heartbeats that it has promised; 0: it sends one every 10 s
  std::int64_t link_bytes_per_s = unknown, link_round_trip_ms = unknown;  // as the agent has measured them
  std::string gateway, software;
  std::string_view clock = "unknown";  // or ok, jumped, ahead, behind
  std::vector<Stream> streams;
};

// In order of urgency. Silent: connected as far as anybody said, but the heartbeat that it promised is late.
enum class AgentState : std::uint8_t { online, catching_up, throttled, offline, silent, blocked, log_full };
inline constexpr std::string_view agent_state_names[] = {"online", "catching_up", "throttled", "offline",
                                                         "silent", "blocked",     "log_full"};

// `wanted` is NAME=VALUE, or NAME for any value. Null has no labels.
bool has_label(const fleet::Labels* labels, std::string_view wanted);

// The upgrade order that the log has for an agent.
struct OrderedUpgrade {
  std::string hash;     // of the signed text
  std::string version;  // empty: the order cannot be read
};

struct Agent {
  std::string name;
  std::shared_ptr<const Report> report;  // shared between snapshots
  AgentState state = AgentState::online;
  Flow flow;  // unknown unless the report is current
  std::int64_t lost = 0, gaps = 0, dead_letters = 0;
  std::shared_ptr<const fleet::ReportRecord> health = {};  // null: unknown, as for agents up to 0.3
  std::shared_ptr<const fleet::Labels> labels = {};
  std::shared_ptr<const OrderedUpgrade> upgrade_order = {};
  // Of its site, as far as `edgelog watch` knows it.
  std::int64_t alarms = 0, devices = unknown, silent_devices = 0, low_batteries = 0, muted_until_ms = unknown;
  bool devices_silent = false;  // all of them together
  // The site that it is recorded for. Empty: none, because it claims another agent's. Absent: not known yet.
  std::optional<std::string> serves = {};
  std::vector<std::string> dangers = {};  // see add_danger()

  // What the keys of its new events begin with, in its own words.
  const std::string& reported_site() const {
    return health && !health->report.site.empty() ? health->report.site : name;
  }
  const std::string& site() const { return serves ? *serves : reported_site(); }
  // It claims a site that is not its own.
  bool misplaced() const { return health && site() != reported_site(); }
  // Why it says that it is not ready, apart from what its state says already. While it is away: only an expiry.
  std::vector<std::string> problems() const;
  bool unwell() const { return health && !health->report.problems.empty() && !problems().empty(); }
  // Two machines take turns under its name.
  bool twin() const { return health && health->twin; }
  // Why it does not run its newest order; empty if it does, or may yet.
  std::string failed_order() const;
  std::string_view health_name() const {
    return twin() ? "twin" : unwell() ? "unwell" : health && connected() ? "ok" : "unknown";
  }
  bool has_label(std::string_view wanted) const { return ops::has_label(labels.get(), wanted); }
  // Whether an event that one of its working inputs takes would reach the log now.
  bool delivers() const { return state == AgentState::online && flow.backlog >= 0 && !twin() && !misplaced(); }
  std::string_view state_name() const { return agent_state_names[static_cast<std::size_t>(state)]; }
  bool connected() const { return state != AgentState::offline && state != AgentState::silent; }
  bool clock_wrong() const { return report->clock != "ok" && report->clock != "unknown"; }
  // Whether the backlog is more than the events that are on their way.
  bool behind() const;
  // Behind, and it receives at least as much as it sends.
  bool stalled() const { return behind() && flow.sent_per_s >= 0 && flow.sent_per_s <= flow.received_per_s; }
  // Until the backlog is gone, at the present rates; unknown if it never is.
  std::int64_t eta_ms() const;
  struct StuckStream {
    AgentState state;  // blocked or log_full
    std::string topic, reason;
  };
  std::vector<StuckStream> stuck_streams() const;
  // Why it is blocked or full.
  std::string reason() const;
};

class Fleet {
 public:
  static constexpr std::size_t agents_max = 50'000;  // as many as a gateway keeps

  void add(const EventView& record);
  void clear() { entries_.clear(); }
  // By name.
  std::vector<Agent> agents(std::int64_t now_ms);

 private:
  struct Entry {
    std::shared_ptr<const Report> report;
    // Before compaction an agent may have thousands of records; only the last two are worth parsing.
    std::string older, newer;
    std::int64_t written_ms = 0;  // the time of the last record
  };
  void apply(Entry& entry, const std::string& value);

  std::map<std::string, Entry, std::less<>> entries_;
  json::Reader reader_;
};

}  // namespace edgelog::ops
