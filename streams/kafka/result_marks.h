#pragma once
// Keeps track of the partitions that a task has written to, and finds out after a recovery whether they still have its
// results (core/marks.h). It does nothing on a log whose leader epochs do not show a recovery, such as Apache Kafka.
// One thread.
#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "common/rdkafka/transactions.h"
#include "streams/core/marks.h"
#include "streams/kafka/assignment.h"

namespace edgelog::streams {

// Names an input partition in marks.
std::int64_t input_id(const Place& place);

class ResultMarks {
 public:
  ResultMarks(const Assignment& task, KafkaReader& reader);

  // Rewinds the checkpoints of `stored` if their results are lost. What cannot be computed again is named in `outbox`.
  Status resume(const rdkafka::GroupOffsets& stored, std::vector<Checkpoint>& checkpoints, bool uses_previous,
                Outbox& outbox, const std::atomic<bool>& stop);
  // Learns of partitions that were added to the result topic.
  Status refresh();

  // Of the result topic; 0: results get no marks.
  std::size_t partitions() const { return wrote_.size(); }
  // Adds a commit that has written to these partitions, and gives its mark.
  std::string mark(const std::vector<std::size_t>& written, const std::vector<Checkpoint>& checkpoints, Millis now);
  void stamp(std::vector<Checkpoint>& checkpoints) const;

 private:
  Result<std::vector<Remains>> find_remains(const std::atomic<bool>& stop);
  Result<std::optional<Mark>> last_mark(const Place& place, Range offsets, const std::atomic<bool>& stop);
  void go_back(const LostResults& lost, std::vector<Checkpoint>& checkpoints, bool uses_previous, Outbox& outbox);

  const Assignment& task_;
  KafkaReader& reader_;
  std::vector<std::int64_t> ids_;     // of the inputs
  std::vector<std::int64_t> epochs_;  // of the result partitions, when their marks were last checked
  std::vector<Millis> wrote_;
  bool has_unmarked_ = false;  // results, from before the first mark
};

}  // namespace edgelog::streams
