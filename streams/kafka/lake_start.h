#pragma once
// Lets a task with windows start although the log has deleted records that its open windows need, or that it has not
// read yet. It takes the first from the lake, and leaves the windows of the others to the Corrector. Records that have
// stayed in a former cluster count as deleted. One thread.
#include <memory>
#include <vector>

#include "streams/engine/engine.h"
#include "streams/kafka/past_changes.h"
#include "streams/lake/lake.h"

namespace edgelog::streams {

class LakeStart {
 public:
  LakeStart(const Assignment& task, KafkaReader& reader, Lake& lake, const UndoneList& undone)
      : task_(task), query_(task.query), reader_(reader), lake_(lake), undone_(undone) {}

  // Moves the checkpoints into the log if lakes keep what it has deleted. `first` has the starts of the partitions. It
  // fails while such a lake is down.
  Status plan(std::vector<Checkpoint>& checkpoints, const Positions& first, bool has_offsets, Outbox& outbox);
  // Fills the open windows of the engine that has those checkpoints. Returns the tables that it has read, or null.
  Result<std::unique_ptr<LakePass>> restore(Engine& engine, PastChanges& changes, const std::atomic<bool>& stop);

 private:
  using Checkpoints = std::vector<Checkpoint>;
  enum class Need : unsigned char {
    nothing,
    margins,       // A long look back is better with the lake, but can do without.
    open_windows,  // The log has deleted some of their records.
    first_window,  // A new query begins at the log's start, which lies within a window.
    closed_windows
  };
  Need need_of(const Checkpoints& checkpoints, const Positions& first, bool has_offsets) const;
  Need need_after_move(const std::string& topic, const Checkpoint& checkpoint, bool begins_there) const;
  std::vector<std::string> short_topics(const Checkpoints& checkpoints, const Positions& first, bool all) const;
  Status use_lake(Checkpoints& checkpoints, const Positions& first, bool has_offsets, Need need);
  void withhold_moved(Checkpoints& checkpoints, bool needs_no_lake, Outbox& outbox) const;
  Millis running_window() const;
  Status open_tables(const std::vector<std::string>& topics, Millis window);
  Status begin_with_whole_window(Checkpoints& checkpoints, const std::vector<std::string>& topics);
  Status leave_to_corrector(Checkpoints& checkpoints, const std::vector<std::string>& topics, bool has_offsets);
  void withhold_incomplete(Checkpoints& checkpoints, const std::vector<std::string>& topics) const;

  const Assignment& task_;
  const Query& query_;
  KafkaReader& reader_;
  Lake& lake_;
  const UndoneList& undone_;
  std::unique_ptr<LakePass> tables_;
  Millis first_open_ = no_time;
};

}  // namespace edgelog::streams
