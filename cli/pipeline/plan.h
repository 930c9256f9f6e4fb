#pragma once
// The differences between a folder and an installation, each with the act that removes it. Planning changes nothing.
#include <functional>

#include "cli/fleet/site_log.h"
#include "cli/pipeline/installation.h"

namespace edgelog::ops::applying {

// In the order of `edgelog apply`. It waits for the workers after `definition`.
enum class Stage : std::uint8_t { settings, definition, results, bundles };

struct Change {
  char mark = '~';   // + adds, - removes, = has left the folder but stays
  std::string text;  // Without one, it is bookkeeping that `plan` does not show, such as taking over an equal rule.
  std::function<Status()> make = {};  // A later change may do the work of this one.
  Stage stage = Stage::settings;
  std::string loss = {};  // What it would destroy. Apply asks first.
  std::vector<std::string> details = {};

  void add_loss(const std::string& more) { loss += (loss.empty() ? "" : ". It also ") + more; }
};

struct Plan {
  std::vector<Change> changes;
  std::vector<std::string> obstacles;  // why the folder cannot be applied here
  bool may_pass = false;               // An obstacle may be a worker that has only just started.
  std::vector<std::string> notes;
  pipeline::Definition definition;               // for the workers
  bool writes_definition = false;                // The log or a worker lacks it.
  std::vector<cli::PlannedSite> sites_to_check;  // They are online, and get another bundle.

  bool has_drift() const;
  // What it would do that `agreed` did not show. The counts of a loss may differ, since events keep coming.
  std::vector<std::string> effects_beyond(const Plan& agreed) const;
};

// The first three outlive the plan, whose acts use them.
struct Planning {
  const Folder& folder;
  const Installation& installation;
  const Hooks& hooks;
  bool may_replace = false;  // --allow-replace
};

Result<Plan> make_plan(const Planning& planning);

// The parts of make_plan(). `before` is the last applied definition, or an empty one.
Status plan_topics(const Planning& planning, Plan& plan);
void note_former_topics(const Planning& planning, const pipeline::Definition& before, Plan& plan);
Status plan_left_settings(const Planning& planning, const pipeline::Definition& before, Plan& plan);
Status plan_lake(const Planning& planning, const pipeline::Definition& before, Plan& plan);
Status plan_logins(const Planning& planning, const pipeline::Definition& before, Plan& plan);
Status plan_services(const Planning& planning, const Logins& before, Plan& plan);
// Returns the buildings as they are with the folder's labels.
Result<std::vector<Building>> plan_sites(const Planning& planning, const pipeline::Definition& before, Plan& plan);
Status plan_devices(const Planning& planning, const std::vector<Building>& buildings, Plan& plan);
Status plan_jobs(const Planning& planning, const AppliedDefinition& applied, const std::vector<Building>& buildings,
                 Plan& plan);

using DeviceRecords = std::map<std::string, std::optional<std::string>>;  // Nothing removes the key.
// What edgelog.devices would get of the folder's rules if it had none.
Result<DeviceRecords> records_of_rules(const Folder& folder);

// The lines that only `before` has, marked with -, and those that only `after` has, marked with +.
std::vector<std::string> changed_lines(const std::string& before, const std::string& after);
// "a, b and 7 more"
std::string some_of(const std::vector<std::string>& names);

}  // namespace edgelog::ops::applying
