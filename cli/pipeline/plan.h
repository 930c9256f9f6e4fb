#pragma once
// The differences between a folder and an installation, each with the act that removes it. Planning changes nothing.
#include <functional>

#include "cli/fleet/site_log.h"
#include "cli/pipeline/installation.h"

namespace edgelog::ops::applying {

// In the order of `edgelog apply`. It waits for the workers after `definition`.
enum class Stage : std::uint8_t { settings, definition, results, bundles };

struct Change {
  char mark = '~';   // + adds, - removes
  std::string text;  // Without one, it is bookkeeping that `plan` does not show, such as taking over an equal rule.
  std::function<Status()> make = {};  // A later change may do the work of this one.
  Stage stage = Stage::settings;
  std::string loss = {};  // What it would destroy. Apply asks first.
  std::vector<std::string> details = {};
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
};

// All three outlive the plan, whose acts use them.
struct Planning {
  const Folder& folder;
  const Installation& installation;
  const Hooks& hooks;
};

Result<Plan> make_plan(const Planning& planning);

// The parts of make_plan(). `before` is the last applied definition, or an empty one.
Status plan_topics(const Planning& planning, Plan& plan);
void note_former_topics(const Planning& planning, const pipeline::Definition& before, Plan& plan);
Status plan_lake(const Planning& planning, const pipeline::Definition& before, Plan& plan);
Status plan_logins(const Planning& planning, const pipeline::Definition& before, Plan& plan);
// Returns the buildings as they are with the folder's labels.
Result<std::vector<Building>> plan_sites(const Planning& planning, Plan& plan);
Status plan_devices(const Planning& planning, const std::vector<Building>& buildings, Plan& plan);
Status plan_jobs(const Planning& planning, const AppliedDefinition& applied, Plan& plan);

// The lines that only `before` has, marked with -, and those that only `after` has, marked with +.
std::vector<std::string> changed_lines(const std::string& before, const std::string& after);
// "a, b and 7 more"
std::string some_of(const std::vector<std::string>& names);

}  // namespace edgelog::ops::applying
