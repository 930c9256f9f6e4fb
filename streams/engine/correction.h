#pragma once
// Computes closed windows again after their rows have left the engine. The caller feeds it the task's earlier results
// and the input records, then takes the windows one by one. One thread.
#include <string>

#include "streams/core/ranges.h"
#include "streams/engine/evaluator.h"

namespace edgelog::streams {

class Correction {
 public:
  // `empty_from` is that of the engine's store.
  Correction(Evaluator& evaluator, Ranges windows, Millis empty_from, const std::string& directory);

  // Both ignore what belongs to other windows. Code::full: try fewer windows.
  Status take_written(const Output& result);
  // `origin` and `edited` are those of its partition's checkpoint.
  Status take(const Event& event, std::int64_t origin, Millis now, std::int64_t edited = 0);

  // Computes one window into the outbox; false if none is left.
  Result<bool> correct_next();
  Ranges give_up_before(Millis window) { return pending_.take({no_time, window}); }
  // Gives up and returns the windows with records that the query could perhaps use before its file was edited, and
  // cannot use now. Call it after the last take().
  Ranges give_up_unusable();
  // A commit has to store these as dirty.
  const Ranges& pending() const { return pending_; }

 private:
  Evaluator& evaluator_;
  const Query& query_;
  Ranges pending_, unusable_;
  WindowStore store_;
};

}  // namespace edgelog::streams
