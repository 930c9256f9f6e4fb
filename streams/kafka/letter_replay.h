#pragma once
// Obeys `edgelog replay`, one request at a time; ops/kafka/replays.h has the protocol. A query without windows runs
// the records at once. One with windows only computes those again, which a restart may repeat, so its request stays
// open until they are corrected. One thread.
#include <memory>

#include "streams/kafka/past_changes.h"
#include "streams/kafka/publisher.h"

namespace edgelog::streams {

class LetterReplay {
 public:
  struct Parts {
    const Assignment& task;
    Engine& engine;
    Evaluator& evaluator;
    Publisher& publisher;
    PastChanges& changes;
    std::function<Status()> send;  // empties the outbox
    const std::atomic<bool>& stop;
  };

  LetterReplay(Parts parts, const std::vector<Checkpoint>& checkpoints);
  ~LetterReplay();

  // For a query without offsets: the requests so far were for its predecessor.
  Status skip_earlier_requests();
  // Looks for the next request, if none is open.
  bool is_due();
  // Directly after a commit. True if the caller has to commit at once, and start the task again.
  Result<bool> begin();
  bool is_open() const;
  // These windows keep their results.
  void note_stale(Range windows);
  // Once its windows are corrected. The caller commits at once.
  Status finish();
  void stamp(Checkpoint& checkpoint) const { checkpoint.replayed = mark_; }

 private:
  struct State;
  bool connect();
  Status take(std::size_t input, const Event& event);
  Status run_record(const Event& event);
  void reopen_windows(std::size_t input, const Event& event);
  RecordPlaces places_to_fetch();

  const Parts parts_;
  const Query& query_;
  std::unique_ptr<State> state_;  // null until the list has a request for this query
  std::int64_t mark_ = 0;
  Instant next_look_{};
  bool needs_restart_ = false;
};

}  // namespace edgelog::streams
