#pragma once
// Reads what an installation has now. It changes nothing.
#include <optional>

#include "cli/pipeline/folder.h"
#include "common/fleet/order.h"
#include "ops/devices/registry.h"
#include "ops/kafka/cluster.h"
#include "ops/model/jobs.h"

namespace edgelog::ops::applying {

struct Installation {
  Cluster& cluster;
  std::string root;                     // holds etc/edgelog and var/lib; empty for /
  std::optional<enrol::Key> authority;  // Without it, no signature is checked, which only `plan` may do.

  // Logins mean nothing to a log that admits everybody.
  bool has_logins() const;
};

struct AppliedDefinition {
  std::optional<pipeline::Definition> newest;  // of the log's and of this server's workers
  bool is_in_log = false;                      // A new server would get this one.
};
Result<AppliedDefinition> read_applied(const Installation& installation);

struct Workers {
  std::vector<Worker> reachable, absent;  // Both follow the pipeline.
  std::vector<Worker> others;             // They run, are watched, and do not follow it.
  std::set<std::string> other_outputs;    // of the queries of all workers that do not follow it
  ServiceOutputs services;                // that are declared
};
Result<Workers> read_workers(Cluster& cluster);
// "query hourly" and "sink archive", without the jobs of lakes.
std::map<std::string, const Job*> jobs_by_title(const Worker& worker);

struct Devices {
  struct Named {
    NamedDevice device;
    std::string by;
  };
  Registry registry;  // with the rules
  std::map<std::string, Named> names;
};
Status read_devices(Cluster& cluster, Devices& devices);
// Those in force.
Result<std::vector<Mute>> read_mutes(Cluster& cluster);

// The bundle of each agent's last order. With an authority, only the orders that it has signed count.
Result<std::map<std::string, fleet::Bundle>> read_ordered_bundles(const Installation& installation);

// The queries and connectors that this server's workers run until the first apply.
struct OwnJobs {
  pipeline::Files files;                           // Each connector names a connection.
  std::map<std::string, std::string> connections;  // their files' texts, by name
  std::vector<std::string> left_out;               // sentences
};
Result<OwnJobs> read_own_jobs(const std::string& root);

}  // namespace edgelog::ops::applying
