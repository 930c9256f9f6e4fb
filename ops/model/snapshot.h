#pragma once
// Everything that is known of a pipeline at one moment. The command prints one; the console takes one every few
// seconds.
#include <set>

#include "ops/model/backups.h"
#include "ops/model/fleet.h"
#include "ops/model/jobs.h"
#include "ops/model/losses.h"
#include "ops/model/notice.h"
#include "ops/model/site_register.h"
#include "ops/model/watched.h"

namespace edgelog::ops {

struct Alert {
  std::string kind;
  bool critical = false;
  std::string title, detail, remedy;
  std::string link;                 // to a view of the console
  std::int64_t since_ms = unknown;  // of the oldest of its causes
  std::int64_t causes = 1;
};

struct Snapshot {
  std::int64_t at_ms = unknown;  // unknown: the log has never answered
  std::string log_error;         // why there is no newer one
  std::string cluster_id;
  std::vector<Node> nodes;
  std::vector<Topic> topics;  // by name, like groups and agents
  std::vector<Group> groups;
  std::vector<Agent> agents;
  std::vector<Loss> losses;
  std::vector<Job> connectors, queries;
  std::vector<std::string> unreadable;  // why parts are missing or old
  std::size_t unreadable_losses = 0;    // of those, the topics of losses, which may wait for a bucket
  std::vector<std::string> silent_workers;
  std::vector<Alert> alerts;
  std::vector<SiteDevices> sites;  // by name
  WatchState watch;
  bool had_gateways = false;        // an earlier snapshot had their group; the log drops it minutes after it ran empty
  Notices alarms;                   // the open ones, the newest first
  Notices notices;                  // the history of alarms and faults, if the survey reads it
  std::vector<Mute> mutes;          // those in force, by site
  std::vector<Building> buildings;  // by name, also those that no agent serves any more
  std::set<std::string> command_topics = {};
  std::shared_ptr<const SiteRegister> site_register;  // null if it could not be read to its end
  Backups backups = {};
  bool has_unmarked_viewers = false;          // Their rights would not show that the register has been lost.
  bool has_read_alarms = false;               // An alarm that `alarms` lacks has ended.
  std::vector<std::string> former_logs = {};  // the folders that restores have left on this machine
  std::vector<Worker> workers = {};           // those that have announced themselves, by name
  ServiceOutputs service_outputs = {};
  OfferedLakes offered_lakes = {};
};

struct Totals {
  std::int64_t online = 0, backlog = 0, backlog_bytes = 0, oldest_ms = unknown, gateways = 0;
  std::int64_t topics = 0, partitions = 0, offline_partitions = 0, events = 0, bytes = 0;
  double events_per_s = unknown;
  std::int64_t lag = 0, lag_ms = 0, lost = 0, dead_letters = 0;
  std::int64_t devices = 0, silent_devices = 0, low_batteries = 0;
};

// Internal topics count only towards bytes and offline partitions.
Totals totals_of(const Snapshot& snapshot);
// Gives each agent its part of the losses.
void attribute_losses(Snapshot& snapshot);
// Gives the snapshot its buildings, and each agent its site. With `complete`, the agents' first reports count.
void attribute_buildings(Snapshot& snapshot, SiteRegister sites, bool complete);
// As for its agents alone, and with the sites that have none, and with whose events belong to each.
Presences presence_of(const Snapshot& snapshot);
// Gives each agent the alarms, device counts and mute of its site.
void attribute_sites(Snapshot& snapshot);
// Of topics and jobs, from what was added since an earlier snapshot. Announced jobs have theirs already.
void add_rates(Snapshot& snapshot, const Snapshot& before);

}  // namespace edgelog::ops
