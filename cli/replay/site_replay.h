#pragma once
// The reader's side of ops/kafka/replays.h for one site's mappings, which `edgelog replay` plays itself.
#include "cli/replay/event_writer.h"
#include "cli/replay/plan.h"

namespace edgelog::ops::replaying {

class SiteReplay {
 public:
  SiteReplay(Cluster& cluster, ReplayLedger& ledger, Remapper& remapper, ReplayReader site, const ReaderPlan& plan);

  // Finishes the site's open request, if it has one, whichever run has made it. Places that are not in the plan fail.
  Status finish_open_request();
  // Of the requests that this has worked on.
  std::int64_t events() const;

 private:
  using EventsByTopic = std::map<std::string, std::vector<LetterEvents>>;

  const PlannedPlace* planned(const ReplayRequest& request, const ReplayPlace& place) const;
  Result<bool> is_open(const ReplayRequest& request);
  Status finish(const ReplayRequest& request);
  Status await_other_run(const ReplayRequest& request);
  Result<EventsByTopic> map_again(const ReplayRequest& request, ReplayOutcome& outcome);
  Result<ReplayOutcome> write_events(const ReplayRequest& request);

  Cluster& cluster_;
  ReplayLedger& ledger_;
  Remapper& remapper_;
  const ReplayReader site_;
  const ReaderPlan& plan_;
  std::int64_t oldest_ms_ = io::wall_now().value();
  std::map<std::string, EventWriter> writers_;  // by topic
  std::set<std::int64_t> request_ids_;
};

}  // namespace edgelog::ops::replaying
