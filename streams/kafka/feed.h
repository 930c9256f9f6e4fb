#pragma once
// Reads a task's input partitions into its engine, and advances those that are read to their end: by the clock, or by
// the progress of the queries that write them. One thread.
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "streams/core/replay.h"
#include "streams/engine/engine.h"
#include "streams/kafka/lineage.h"
#include "streams/kafka/past_changes.h"
#include "streams/kafka/time_merge.h"
#include "streams/kafka/upstream.h"
#include "streams/lake/lake_pass.h"

namespace edgelog::streams {

class Feed {
 public:
  // `in_time_order`: the results depend on the order of records from different partitions.
  Feed(const Assignment& task, KafkaReader& reader, Engine& engine, Upstream& upstream, PastChanges& changes,
       bool in_time_order);

  // Before the first step. `send` empties the outbox, as Replay::turns_at() requires.
  // `recall` prepares the Relay for a correction of a window.
  void follow(Replay& replay, Lineage& lineage, std::function<Status()> send,
              std::function<Status(Millis window)> recall) {
    recall_ = std::move(recall);
    replay_ = &replay;
    lineage_ = &lineage;
    send_ = std::move(send);
  }
  // Before the first step, if the engine has rows of these tables.
  void skip_repeats_of(std::unique_ptr<LakePass> restored) { restored_ = std::move(restored); }
  // Takes one batch, and calls `between` after each record.
  Status step(Duration wait, const std::function<Status()>& between);

  std::int64_t lag(std::size_t input) const;
  bool is_behind_by(std::int64_t records) const;  // in any partition
  // Whether each partition has been read to its end at least once.
  bool has_caught_up() const;
  // Why records do not arrive; empty if all is well.
  const std::string& problem() const { return problem_; }

 private:
  struct Mark {  // at `time`, the partition ended at `offset` or before
    std::int64_t offset = 0;
    Millis time = 0;
    Millis written_until = 0;  // by the queries that write it
  };
  struct Partition {
    std::optional<Mark> mark;
    std::optional<Mark> fetched_mark;  // an earlier one, whose last records may still wait in the merge
    std::int64_t end = 0;
    std::int64_t probed_position = -1;
    Instant moved{};
    bool reading = false, caught_up = false;
  };
  std::size_t index_of(const Place& place) const;
  std::int64_t fetched(std::size_t input) const;
  Result<bool> admit(std::size_t input, const Record& record, const Event& event, Millis now);
  Status take_records(const std::function<Status()>& between);
  Status take(std::size_t input, const Event& event, Millis now);
  void note_what_is_passed_on(std::size_t input, const Record& record, Event& event);
  void follow_upstream();
  void follow_new_writer();
  bool merge_waits_for_probe() const;
  Status pace();
  Status switch_lineage(std::size_t input, std::int64_t offset);
  Status probe();
  Status check_topics_exist();
  void advance();

  const Assignment& task_;
  KafkaReader& reader_;
  Engine& engine_;
  Upstream& upstream_;
  PastChanges& changes_;
  std::unique_ptr<LakePass> restored_;
  Replay* replay_ = nullptr;
  Lineage* lineage_ = nullptr;
  std::function<Status()> send_;
  std::function<Status(Millis window)> recall_;
  std::optional<TimeMerge> merge_;
  const std::uint64_t generation_, outages_;
  std::vector<Partition> partitions_;
  std::vector<std::size_t> inputs_;  // by Record::place
  std::vector<Record> records_;
  Instant probed_{}, followed_{};
  std::string problem_;
};

}  // namespace edgelog::streams
