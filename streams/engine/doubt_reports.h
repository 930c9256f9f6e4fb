#pragma once
// Reports the results of a task that are in doubt, also those that rest on such results of another query. One thread.
#include <string>
#include <vector>

#include "streams/core/checkpoint.h"
#include "streams/engine/evaluator.h"

namespace edgelog::streams {

// Checkpoint::doubts of one task that writes an input topic.
struct WriterDoubts {
  std::string topic, task, doubts;
};

class DoubtReports {
 public:
  // The query has read no result that was doubted before `since`.
  DoubtReports(Evaluator& evaluator, const std::vector<Checkpoint>& checkpoints, Millis since);

  // Adds to the outbox's doubts what follows from those of a writer, each once.
  void inherit(const WriterDoubts& writer, Millis now);
  // Takes the outbox's doubts, and adds the dead letters that they lack.
  void report(Millis now);
  void stamp(std::size_t input, Checkpoint& checkpoint) const;

 private:
  Range results_resting_on(const std::string& topic, Range times, Millis now) const;

  Evaluator& evaluator_;
  const Query& query_;
  const Millis since_;
  Doubts doubts_;
};

}  // namespace edgelog::streams
