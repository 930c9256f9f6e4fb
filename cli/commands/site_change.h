#pragma once
// A command's change of which agent serves which site, or of labels. It says who gains or loses sight of what, and
// writes that to the audit trail.
#include "cli/commands/call.h"
#include "ops/model/site_effects.h"

namespace edgelog::ops::cli {

class SiteChange {
 public:
  // Fails unless the survey has read the whole register. `call` and `before` must outlive the result.
  static Result<SiteChange> begin(Call& call, const Snapshot& before);

  // Change this, and then call tell_effects().
  SiteRegister& sites() { return sites_; }
  // Prints them on standard error.
  void tell_effects();
  // Writes the register, and removes the labels of agents that have left their site. Then it calls record().
  Status store(const std::string& cause);
  void record(const std::string& cause) const;

 private:
  SiteChange(Call& call, const Snapshot& before) : call_(&call), before_(&before), sites_(*before.site_register) {}

  Call* call_;
  const Snapshot* before_;
  SiteRegister sites_;
  std::vector<SiteEffect> effects_;
};

// Records the site of the agents that `edgelog agent invite` has invited, or with --dry-run says what that would do.
Status place_invited(Call& call);

}  // namespace edgelog::ops::cli
