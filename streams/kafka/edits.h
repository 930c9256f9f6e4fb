#pragma once
// Keeps an edited or renamed query file from falsifying the results that are in its topic. One thread.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "streams/core/checkpoint.h"
#include "streams/kafka/assignment.h"
#include "streams/kafka/group_checkpoints.h"

namespace edgelog::streams {

// Whether any of the query's checkpoints was made with its `former_time`.
bool has_run_with_former_time(const Query& query, const GroupCheckpoints& checkpoints);
// What gave the records of the topic their time; nothing if the checkpoint does not tell.
std::optional<TimeSource> time_source_in(const Checkpoint& checkpoint, const Query& query, const std::string& topic);

class Edits {
 public:
  Edits(const Assignment& task, KafkaReader& reader) : task_(task), query_(task.query), reader_(reader) {}

  // Takes each committed checkpoint, before anything else.
  void take(const Place& place, const Checkpoint& checkpoint);
  // Whether check() needs to have seen all records of the result topic.
  bool needs_results() const { return !has_history_ || has_moved_ || has_other_time_ || earlier_grid_ != query_.grid; }
  void take_result(const Record& record);
  // Refuses other windows over the query's own results, and a new name over those of an old one.
  Status check() const;
  // At the first start of a renamed query, marks its checkpoints so that late records for the windows of its earlier
  // name are reported. `first` has the starts of the partitions.
  Status follow_predecessor(std::vector<Checkpoint>& checkpoints, const Positions& first) const;
  // Whether the query's group has offsets, but only of topics that the query no longer reads.
  Result<bool> has_replaced_inputs() const;
  // Stores what the file says now, and where an edit has changed which records are usable.
  void stamp(std::vector<Checkpoint>& checkpoints) const;

 private:
  struct Writer {
    Millis newest = no_time;  // of its results
    std::string grid;         // empty if no result tells it
    bool has_windows = false;
  };
  std::string as_own(const std::string& grid) const;
  Status check_windows(const Writer& own) const;
  Status check_predecessor(const std::string& name, const Writer& writer) const;
  std::int64_t edition_for(const std::vector<Checkpoint>& checkpoints) const;
  bool starts_after(const Writer& writer) const;

  const Assignment& task_;
  const Query& query_;
  KafkaReader& reader_;
  bool has_history_ = false;               // the query has committed a checkpoint
  bool has_moved_ = false;                 // `to` has changed since
  bool has_other_time_ = false;            // and so has `time`
  std::string earlier_grid_;               // empty if it is unknown
  std::map<std::string, Writer> writers_;  // of the result topic, by the query's name
};

}  // namespace edgelog::streams
