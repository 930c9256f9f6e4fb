#pragma once
// Until when each site has delivered everything, judged from the records of edgelog.fleet. Pure.
//
// A heartbeat tells how many events each stream has taken. Once it or a later one tells that so many are acknowledged,
// and that no gap record waits, everything that the agent took before the first heartbeat is in the log or named in
// edgelog.gaps. Counts prove this where the times of events could not: those may come from a clock that was wrong.
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "common/json/reader.h"

namespace edgelog::fleet {

// What a site waits for when nothing is wrong with it.
inline constexpr const char* waits_for_heartbeat = "its next heartbeat";

struct AgentClaim {
  std::string site;    // Empty if the agent has not told it, as those up to 0.3 do not.
  WallMillis until{};  // 0: nothing is known to be complete.
  std::string waits_for = {};
};
using Claims = std::map<std::string, AgentClaim, std::less<>>;  // by agent

struct SiteRow {
  std::string site;
  WallMillis until{};
  std::int64_t agents = 0;
  std::string slowest_agent, waits_for;
  bool operator==(const SiteRow&) const = default;
};

// A site is as far as its slowest agent. An agent without a site could belong to any, so it holds all of them back.
std::vector<SiteRow> site_rows(const Claims& claims);

class Completeness {
 public:
  // An agent trusts its clock within this much of the gateway's, so each claim stays so far behind its heartbeat.
  static constexpr Duration clock_tolerance = seconds(60);

  // Without topics, it judges all of them.
  explicit Completeness(const std::vector<std::string>& topics) : topics_(topics.begin(), topics.end()) {}

  // No value: the operator has removed the agent from the fleet.
  void take(std::string_view agent, std::optional<std::string_view> record);
  // Give it the records of edgelog.sites before those of edgelog.fleet. It takes the reports, and the claims that
  // gateways have stored because compaction removes the heartbeats that proved them.
  void take_site_record(std::string_view key, std::optional<std::string_view> record);
  // Devices queue their events while an input of the agent is down, so its heartbeats count again only a minute after
  // that has ended.
  void take_report(std::string_view agent, std::optional<std::string_view> record);
  const Claims& claims() const { return claims_; }

 private:
  using Counts = std::map<std::string, std::int64_t>;  // by topic
  struct Mark {
    WallMillis until;
    Counts taken;
  };
  struct Beat {
    std::string site, obstacle;  // With an obstacle, it proves nothing.
    bool online = false, gaps_wait = false;
    std::optional<WallMillis> until;  // Nothing if its time is in doubt.
    Counts taken, acknowledged;
  };
  Beat read(std::string_view record);
  void read_stream(std::string_view json, Beat& beat);

  std::set<std::string, std::less<>> topics_;
  Claims claims_;
  std::map<std::string, Mark, std::less<>> marks_;  // The heartbeat whose events each agent is still delivering.
  std::map<std::string, WallMillis, std::less<>> inputs_work_since_, stored_claims_;
  json::Reader reader_;
};

}  // namespace edgelog::fleet
