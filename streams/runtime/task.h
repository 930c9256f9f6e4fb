#pragma once
// One run of a task: from the committed offsets until it is stopped or fails. After a failure nothing of it is used
// again, so there is no state to repair. One thread.
#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "streams/kafka/corrector.h"
#include "streams/kafka/feed.h"
#include "streams/kafka/lake_start.h"
#include "streams/kafka/letter_replay.h"
#include "streams/kafka/publisher.h"
#include "streams/kafka/recomputer.h"
#include "streams/kafka/table_feed.h"
#include "streams/runtime/chained_alarms.h"
#include "streams/runtime/progress.h"

namespace edgelog::streams {

class Task {
 public:
  // Called several times a second, after `progress` was updated. `problem` is empty while data flows.
  using Report = std::function<void(const std::string& problem)>;

  Task(const Assignment& task, Backlog& backlog, Totals& totals, Progress& progress, const std::atomic<bool>& stop)
      : task_(task),
        query_(task.query),
        backlog_(backlog),
        totals_(totals),
        progress_(progress),
        stop_(stop),
        lake_(task.environment.kafka, task.query),
        undone_(task.environment.kafka, task.query),
        retention_(task, undone_) {}

  // It also ends, without an error, when a pass over a backlog is over, or when it has rows that were taken back.
  Status run(const Report& report);
  // Whether it has committed results, or has had nothing left to do.
  bool has_worked() const { return has_worked_; }

 private:
  struct Uncommitted {
    std::uint64_t results = 0, dead_letters = 0;
    std::uint64_t notes = 0;  // in the topic of table versions

    bool empty() const { return results + dead_letters + notes == 0; }
  };
  Status open();
  Status start_replays(const std::vector<Checkpoint>& checkpoints, bool is_new);
  Status open_select_and_tables();
  Status start_engine(const std::vector<Checkpoint>& checkpoints, LakeStart& lake, bool is_new);
  Status step();
  Status follow_changes();
  Result<bool> replay_letters();
  bool has_corrected_changes() const;
  void note_doubts();
  Status follow_tables();
  Status drop_old_versions();
  Status preview_recomputation();
  Status compute_windows();
  Status read_early_results();
  Status recall_relayed(Millis window);
  Status preview_windows();
  Status check_retention();
  Status correct_from_log();
  bool is_awaited_by_command(Duration age) const;
  Status deliver();
  Status save_zones();
  Status send();
  Status commit();
  Delivered delivered() const;
  bool has_moved() const;
  void update_progress();
  std::string problem();
  std::string warning() const;

  const Assignment& task_;
  const Query& query_;
  Backlog& backlog_;
  Totals& totals_;
  Progress& progress_;
  const std::atomic<bool>& stop_;

  std::unique_ptr<Select> select_;
  std::unique_ptr<KafkaReader> reader_;
  std::optional<TableVersions> versions_;
  std::deque<TableFeed> tables_;
  Lake lake_;
  UndoneList undone_;
  Retention retention_;
  ChainedAlarms chained_alarms_{task_, undone_, stop_};
  std::optional<PastChanges> changes_;
  std::optional<Evaluator> evaluator_;
  std::optional<DoubtReports> doubts_;
  std::optional<Engine> engine_;
  std::optional<Upstream> upstream_;
  std::optional<Feed> feed_;
  std::optional<Corrector> corrector_;
  std::optional<Publisher> publisher_;
  std::optional<LetterReplay> letters_;
  std::optional<Recomputer> recomputer_;

  std::vector<Checkpoint> committed_;
  Instant committed_at_{}, next_late_run_{}, next_preview_{}, next_retention_check_{};
  Duration preview_time_{};  // of the current round
  std::string retention_problem_;
  bool is_read_ = false;  // by another query
  Uncommitted uncommitted_;
  bool windows_due_ = false, saw_late_ = false, has_worked_ = false;
  bool has_stale_rows_ = false;
  std::optional<bool> may_keep_zones_;  // whether the login may use the topic of table versions; unknown until needed
};

}  // namespace edgelog::streams
