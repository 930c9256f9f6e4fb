#pragma once
// The fleet's state: from agents' heartbeats and wills to the compacted topic edgelog.fleet, one record an
// agent, keyed by it (docs/internals/formats.md, "Fleet"). Written for the shards that this gateway owns; the state of
// the others is remembered, so that a shard that comes over is written at once. An agent's record is written
// when it comes or goes, else every 10 s at most; what does not reach the log is written with the next. Who came
// or went is written first, then who was not written for longest: where there are more than can be written every
// 10 s, all are written less often. Who sends heartbeats is online. The record of a quiet site is written again now and
// then: after a move, the site's former server may have reported it as offline. Owner's thread only.
#include <compare>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/metrics.h"
#include "common/client/client.h"
#include "common/record/builder.h"
#include "common/uplink/site_list.h"
#include "gateway/core/sharding.h"

namespace edgelog::gateway {

struct FleetConfig {
  std::size_t agents_max = 50'000;
  Duration record_interval = seconds(10);  // of one agent, while nothing changes but figures
  Duration refresh_interval = seconds(30), refresh_per_agent = milliseconds(10);  // the longer one counts
  Duration flush_interval = seconds(1);
  std::size_t flush_records_max = 500;
  std::size_t flush_bytes_max = 512 << 10;  // of one batch, not compressed; below any max.message.bytes
  std::size_t streams_max = 384;            // of one agent: 256, and reserved ones; what is beyond is left out
};

struct FleetMetrics {
  Counter heartbeats, records, failures, refused;
  Gauge agents, online;
};

// From the site's report.
struct SiteName {
  std::string site;  // empty: not known
  bool twin = false;
  bool operator==(const SiteName&) const = default;
};

struct AgentState {
  bool online = false;
  WallMillis since{};  // when `online` became what it is, by the gateway's clock
  WallMillis seen{};   // last heartbeat, by the gateway's clock; 0: none yet
  std::optional<uplink::Heartbeat> heartbeat;
  Duration pulse{0};       // the longest time between its heartbeats; 0: it has promised none
  bool throttled = false;  // it sends faster than its rate
  std::optional<uplink::LinkFigures> link = {};
  bool report_due = false;  // the log lacks its newest report
};
// What of a heartbeat is told: streams of a topic's name, and so many.
void trim(uplink::Heartbeat& heartbeat, std::size_t streams_max);
// The record's value.
std::string fleet_json(const std::string& agent, const AgentState& state, const std::string& gateway,
                       const SiteName& name = {});

class Fleet {
 public:
  Fleet(FleetConfig config, std::string gateway, client::Client& client, Timer& timer)
      : config_(config), gateway_(std::move(gateway)), client_(client), timer_(timer) {}
  void heartbeat(const std::string& agent, uplink::Heartbeat heartbeat, WallMillis wall, Duration pulse = {});
  void state(const std::string& agent, bool online, WallMillis wall, Duration pulse = {});
  // `at_start`: the record of an offline site is written again too. Later on, that site may be at another server.
  void named(const std::string& agent, SiteName name, bool at_start);
  // Follows the heartbeat that carried the figures. They stand until the agent tells others.
  void link(const std::string& agent, const uplink::LinkFigures& link);
  void throttled(const std::string& agent, bool throttled);
  // The MQTT server retains the will of a closed site for ever. While such a site is forgotten and offline, its record
  // is a tombstone.
  void forgotten(const std::string& agent, bool forgotten);
  // Returns true once for a forgotten agent, which is listed again from now on.
  bool unforget(const std::string& agent) { return forgotten_.erase(agent) > 0; }
  struct Hooks {
    std::function<bool(const std::string& agent)> awaits_report = [](const std::string&) { return false; };
    std::function<void(const std::string& agent, std::string_view value)> written = [](const auto&, auto) {};
  };
  void set_hooks(Hooks hooks) { hooks_ = std::move(hooks); }
  void own(const Shards& shards);
  void tick(WallMillis wall);
  Instant deadline() const;
  const FleetMetrics& metrics() const { return metrics_; }
  // The last write was refused for a missing right.
  bool denied() const { return denied_; }

 private:
  struct Entry {
    AgentState state;
    bool urgent = true;  // came or went, or was never written
    Instant written{};
    bool changed = false;  // owned, and not written since: it has its place among those to be written
  };
  struct Place {
    bool calm;
    Instant written;
    std::string agent;
    auto operator<=>(const Place&) const = default;
  };
  Entry* find(const std::string& agent);
  void mark(const std::string& agent, Entry& entry, bool urgent);
  void unmark(const std::string& agent, Entry& entry);
  void set_online(Entry& entry, bool online, WallMillis wall);
  // When that place's turn is at the earliest.
  Instant due_at(const Place& place) const;
  Instant refresh_due() const;
  void refresh(Instant now);
  std::vector<std::string> due() const;
  void write(std::vector<std::string> agents, WallMillis wall);

  const FleetConfig config_;
  const std::string gateway_;
  client::Client& client_;
  Timer& timer_;
  Hooks hooks_;
  FleetMetrics metrics_;
  Shards owned_;
  std::map<std::string, Entry> agents_;
  std::map<std::string, SiteName> names_;  // also of the sites of other servers
  std::set<std::string> forgotten_;
  std::set<Place> changed_;                              // in the order in which they are written
  std::deque<std::pair<Instant, std::string>> written_;  // records of quiet sites, oldest first
  Instant next_flush_{};
  bool writing_ = false, denied_ = false;
  record::BatchBuilder builder_;
  record::Compressor compressor_;
};

}  // namespace edgelog::gateway
