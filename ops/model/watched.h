#pragma once
// What `edgelog watch` tells about itself and about each site's devices, from the records of edgelog.watch
// (docs/internals/formats.md, "Watch"). It holds counts and no device's name, so it may be part of a snapshot.
#include "ops/model/fleet.h"

namespace edgelog::ops {

inline constexpr const char* watch_topic = "edgelog.watch";
inline constexpr const char* devices_topic = "edgelog.devices";
inline constexpr const char* alerts_topic = "edgelog.alerts";
inline constexpr const char* watch_group = "edgelog-watch";
inline constexpr std::string_view watch_state_key = "state", watch_site_prefix = "site/";
inline constexpr const char* paused_watch_text =
    "alarms are paused after a restore. Unless this is a rehearsal, run on the restored server: "
    "sudo edgelog restore --take-over";

// Why a rule does not do at one site what its author meant.
struct RuleFault {
  static constexpr std::size_t listed_max = 500;

  std::string kind, site, note;  // as in a Finding
};

struct WatchState {
  static constexpr std::int64_t period_ms = 30'000;  // it is written at least this often

  std::int64_t written_ms = unknown;  // unknown: it has never run
  std::int64_t destinations = unknown;
  std::vector<std::string> problems;
  std::int64_t uncovered_count = 0;    // sites of which no destination hears
  std::vector<std::string> uncovered;  // the first of them
  bool pipeline_uncovered = false;     // each destination has labels, so none hears of what belongs to no site
  std::int64_t unusable_devices = 0;   // have a field that looks like an alarm and raises none
  bool paused = false;                 // Its server was restored and has not taken over, so it raises no alarm.
  std::int64_t refilled_ms = unknown;  // when it last read an event that a site had sent again, within an hour
  std::vector<RuleFault> rule_faults = {};
  bool has_left = false;  // Its group is empty. Only the console looks, so that no page waits for the record to age.

  bool stopped(std::int64_t now_ms) const {
    return written_ms >= 0 && (has_left || now_ms - written_ms > 4 * period_ms);
  }
  bool misses_alarms(std::int64_t now_ms) const { return paused || stopped(now_ms); }
};

struct SiteDevices {
  std::string name;
  std::int64_t devices = 0, silent_devices = 0, low_batteries = 0;
  bool silent = false;    // all its devices are quiet together
  bool overfull = false;  // it has devices beyond the limits
  std::int64_t last_ms = unknown;
  bool present = false;  // see presence_of()
  std::string agent = {};
  std::int64_t dead_hubs = 0;  // They have said that they are offline.
  std::int64_t silent_with_rule = 0;
  bool has_own_rules = false;  // A rule names this site, and not only a pattern of sites.

  bool operator==(const SiteDevices&) const = default;
};

struct Presence {
  struct Sender {
    std::int64_t id;  // see sender_of()
    bool connected;   // and it still serves the site
  };

  bool present = true;  // each of the site's agents is online and caught up
  std::int64_t seen_ms = 0;
  std::string agent = {};  // the first one; empty: none has connected, or all have left
  std::shared_ptr<const fleet::Labels> labels = {};
  bool unwell = false;
  std::vector<Sender> senders = {};  // the agents that are or were recorded for it
};
using Presences = std::map<std::string, Presence, std::less<>>;

// By the site's name in the keys of events, which several agents may share.
Presences presence_of(const std::vector<Agent>& agents);
// The longest known site that is the key or its beginning; empty: there is none.
std::string_view known_site_of(const Presences& sites, std::string_view key);
// The known site in the key of an event, and whether the agent that sent it has never been recorded for that site.
struct Attribution {
  std::string_view site;
  bool stranger = false;
};
Attribution attribution_of(const Presences& sites, const EventView& event);
Attribution attribution_of(const Presences& sites, std::string_view key, std::int64_t sender);
// The site that a connected agent serves; empty: none. It searches all sites.
std::string_view site_served_by(const Presences& sites, std::int64_t sender);
// Empty for a site that is not known.
const fleet::Labels& labels_of(const Presences& sites, std::string_view site);

class Watched {
 public:
  static constexpr std::size_t sites_max = Fleet::agents_max;

  void add(const EventView& record);
  void clear();
  const WatchState& state() const { return state_; }
  // By name.
  std::vector<SiteDevices> sites(const std::vector<Agent>& agents) const;

 private:
  WatchState state_;
  std::map<std::string, SiteDevices, std::less<>> sites_;
  json::Reader reader_;
};

}  // namespace edgelog::ops
