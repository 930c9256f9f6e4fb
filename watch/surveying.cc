// The thread that surveys the pipeline as `edgelog status` does. A survey may wait for dead brokers and workers, which
// must not delay an alarm.
#include "common/base/log.h"
#include "common/worker/pause.h"
#include "ops/kafka/brokers.h"
#include "ops/kafka/options.h"
#include "ops/kafka/sites.h"
#include "ops/kafka/survey.h"
#include "ops/kafka/topics.h"
#include "watch/board.h"
#include "watch/raised_retentions.h"

namespace edgelog::ops::watch {
namespace {

// What is not stored now is found again by the next survey.
void record_sites(Cluster& cluster, Snapshot& snapshot) {
  if (!snapshot.site_register) return;
  if (const Status stored = store_sites(cluster, *snapshot.site_register); !stored)
    snapshot.watch.problems.push_back("the sites of new agents cannot be recorded: " + stored.error().what);
}

// A survey needs an election, and an election may need room on the disk. This only reads.
FullDisks ask_for_full_disks(Cluster& cluster) {
  if (!cluster.refresh()) return {};
  Snapshot snapshot;
  snapshot.nodes = add_sizes(cluster, snapshot.topics);
  std::ignore = add_broker_states(cluster, snapshot.nodes, snapshot.topics);  // Apache Kafka does not tell them.
  return full_disks_of(snapshot);
}

// A standby leaves full disks to the active instance, but has to see the end of those that it has told.
bool must_ask_for_disks(const Board& board) {
  const auto has_no_election = [](const auto& reason) {
    return reason.first == "election" && reason.second != not_elected_yet;
  };
  return board.has_reported_full_disk || std::ranges::any_of(board.readiness.reasons(), has_no_election);
}

void publish_survey(Cluster& cluster, Survey& survey, const WatchConfig& config, Board& board, std::int64_t term) {
  auto snapshot = survey.take();
  Board::Surveyed surveyed = board.surveyed.load();
  surveyed.term = term;
  surveyed.at = io::boottime_now();
  surveyed.error = snapshot ? "" : snapshot.error().what;
  board.full_disks.store(snapshot ? full_disks_of(*snapshot) : ask_for_full_disks(cluster));
  if (snapshot) {
    const std::int64_t refilled_ms = snapshot->watch.refilled_ms;
    snapshot->watch = {snapshot->at_ms, std::ssize(config.destinations), board.problems.load()};
    snapshot->watch.refilled_ms = refilled_ms;
    record_sites(cluster, *snapshot);
    if (!worker::is_paused()) ask_workers(config.workers, *snapshot);
    surveyed.sites = std::make_shared<const Presences>(presence_of(*snapshot));
    if (snapshot->unreadable.size() == snapshot->unreadable_losses) board.sites.store({surveyed.at, surveyed.sites});
    surveyed.snapshot = std::make_shared<const Snapshot>(std::move(*snapshot));
  }
  board.surveyed.store(surveyed);
}

// Another instance may have been active between two terms.
class RetentionWatch {
 public:
  void follow(Cluster& cluster, const Board::Surveyed& surveyed) {
    if (std::exchange(term_, surveyed.term) != surveyed.term) retentions_ = {};
    if (!surveyed.snapshot || !surveyed.error.empty()) return;
    const Status followed = retentions_.follow(cluster, surveyed.snapshot->topics);
    if (!std::exchange(has_failed_, !followed) && !followed)
      LOG(warning, "cannot record the topics' retentions: {}; retrying", followed.error().what);
  }

 private:
  RaisedRetentions retentions_;
  std::int64_t term_ = 0;
  bool has_failed_ = false;
};

}  // namespace

void survey_pipeline(const WatchConfig& config, Board& board) {
  const Duration period = std::clamp(Duration{config.alert_after.value() / 10}, milliseconds(200), seconds(5));
  Cluster cluster(config.cluster);
  const SurveyParts parts{.sizes = true, .groups = true, .fleet = true, .workers = true};
  Survey survey(cluster, parts, [&board](const std::string&, std::int64_t) { return !board.stopping; });
  RetentionWatch retentions;
  while (!board.stopping) {
    const std::int64_t term = board.term();
    if (term > 0) {
      publish_survey(cluster, survey, config, board, term);
      retentions.follow(cluster, board.surveyed.load());
    } else {
      board.full_disks.store(must_ask_for_disks(board) ? ask_for_full_disks(cluster) : FullDisks{});
    }
    // An election that is about to end should not have to wait for a whole period.
    const Instant due =
        io::boottime_now() + (board.surveyed.load().error.empty() ? period : std::min(period, seconds(1)));
    while (io::boottime_now() < due && board.term() == term && !board.stopping) board.rest(cluster, milliseconds(100));
  }
}

}  // namespace edgelog::ops::watch
