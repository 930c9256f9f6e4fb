#pragma once
// Takes snapshots of a pipeline. It remembers how far it has read the fleet's topics, so each further one is cheap.
#include "ops/kafka/groups.h"
#include "ops/kafka/workers.h"
#include "ops/model/alert_log.h"
#include "ops/model/deleted_topics.h"
#include "ops/model/health.h"
#include "ops/model/snapshot.h"

namespace edgelog::ops {

struct SurveyParts {
  bool sizes = false;  // and nodes, and retention
  bool groups = false;
  bool fleet = false;    // and losses, alarms and mutes
  bool history = false;  // of alerts; it needs `fleet`
  // A command waits for a bucket until its timeout. A service waits for a moment, and reads on in its next survey.
  bool waits = false;
  // These may need a bucket, so a command that does not show them does without.
  bool losses = true, time_lag = true;
  bool workers = false;  // their announcements, from which ask_workers() takes the jobs
};

class PolledTopics;
class ReplayLedger;

class Survey {
 public:
  // Called during long reads with the topic and the offsets that are left; false gives up.
  using Progress = std::function<bool(const std::string&, std::int64_t)>;

  Survey(Cluster& cluster, SurveyParts parts, Progress progress);
  // Fails if no broker answers. What else cannot be read is named in the snapshot. Without rates, jobs and alerts.
  Result<Snapshot> take();

 private:
  struct Followed {
    Uuid id{};
    std::map<PartitionIndex, std::int64_t> next;
  };
  void read_fleet(Snapshot& snapshot);
  void note_declaration(const EventView& record);
  void attribute_register(Snapshot& snapshot, bool complete, bool has_read_alerts);
  void look_for_unmarked_viewers(Snapshot& snapshot);
  void forget_replaced(const std::vector<Topic>& topics);
  void forget_replayed_letters(Snapshot& snapshot);
  bool is_settled(const std::string& topic, const EventView& record);
  Status read_on(const Topic& topic, const Reader::Visit& visit);

  Cluster& cluster_;
  const SurveyParts parts_;
  std::shared_ptr<PolledTopics> topics_;
  bool had_gateways_ = false;
  Progress progress_;
  Reader reader_{cluster_};
  LagMeter lag_{cluster_};
  WorkerReader workers_{cluster_};
  Fleet fleet_;
  Healths healths_;
  SiteRegister site_register_;
  bool has_copied_mark_ = false;  // of the register, in edgelog.alerts
  std::optional<bool> has_unmarked_viewers_;
  DeletedTopics deleted_topics_;
  json::Reader json_;
  Losses losses_;
  std::shared_ptr<ReplayLedger> replays_;  // null until there is a topic for dead letters
  std::set<std::string> command_topics_;
  Watched watched_;
  AlertLog alerts_{parts_.history};
  std::map<std::string, Followed> followed_;
  bool caught_up_ = false;
  bool retries_ = false;  // until a read of this survey has waited in vain
};

}  // namespace edgelog::ops
