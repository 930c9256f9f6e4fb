#pragma once
// Decides which upgrade orders no longer count, because the log may have gone back and lost their withdrawal. A jump in
// the leader epochs of edgelog.sites shows that (docs/internals/decisions/rollouts.md). Pure.
#include <map>
#include <optional>
#include <string>

#include "common/base/ids.h"

namespace edgelog::gateway {

class Suspensions {
 public:
  using Versions = std::map<std::string, std::string>;  // by agent

  // Call it with the epoch of each record before taking that record, and with the leader's at the end of the log.
  // Returns whether it has suspended orders.
  bool epoch_seen(LeaderEpoch epoch, bool is_replicated);
  // The newest record of that agent's order. Without a version, it is withdrawn or marked as suspended.
  void logged(const std::string& agent, std::optional<std::string> version);
  // The suspended orders that the log still shows as standing.
  const Versions& unmarked() const { return unmarked_; }

 private:
  LeaderEpoch epoch_{-1};
  Versions standing_, unmarked_;
};

}  // namespace edgelog::gateway
