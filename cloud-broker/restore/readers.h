#pragma once
// What a plan says of the groups whose offsets come from the bucket while topics that they may have written go back
// further (R5). Pure.
#include <set>
#include <string>
#include <vector>

#include "cloud-broker/controller/controller.h"
#include "cloud-broker/group/readers.h"
#include "cloud-broker/restore/plan.h"

namespace edgelog::restore {

struct GoingBack {
  const broker::Controller& metadata;
  WallMillis moment;  // to which the topics that are not uploaded go back; 0: they begin empty
  // Otherwise an uploaded topic may lack a part of a transaction too.
  bool aborts_torn_transactions = true;
  std::set<std::string> kept_as_in_file = {};  // see topics_cut_short()
  std::set<std::string> earlier_holes = {};    // groups that nobody has moved back since an earlier recovery
};

// The topics that the plan lets end before the groups' offsets, although their restored settings may say that they are
// uploaded. No transaction is aborted for what they lack. `moment` is that of the file, or 0 without one.
std::set<std::string> topics_cut_short(const Plan& plan, const Findings& bucket, WallMillis moment);

// Sentences for the operator.
std::vector<std::string> reader_notes(const broker::group::GroupReaders& readers, const GoingBack& back);

}  // namespace edgelog::restore
