#pragma once
// Decides which records count: no erased one, and none of an undone import. If results have counted such a record
// already, it has them computed again, or notes that this is impossible. It does the same for a replaced meter. One
// thread.
//
// An entry of the list is *taken* once its windows are dirty, and *obeyed* once they are corrected. Checkpoints store
// how far both have come, and `edgelog erase` waits for the second.
#include <algorithm>
#include <vector>

#include "streams/engine/engine.h"
#include "streams/kafka/undone_list.h"

namespace edgelog::streams {

class PastChanges {
 public:
  // `is_new`: the query has no results yet, so the list's present entries ask nothing of it.
  PastChanges(const Assignment& task, UndoneList& list, bool uses_previous, const std::vector<Checkpoint>& checkpoints,
              bool is_new, const std::atomic<bool>& stop);

  // A retraction counts although it is hidden, since the task may have read the result that it ends.
  bool counts(std::size_t input, const Event& event) {
    if (!event.import.empty() && (!admits_import(input, event) || list_.entry_of_import(event.import) != no_entry))
      return false;
    return erased_[input]->entry_of(event.offset, event.timestamp) == no_entry || event.revision.retracted;
  }
  // The event at the time at which it counts. A version before 0.10 counted a counter's reading in the window that it
  // opens. Those that it has taken stay there, so that no step is lost or counts twice.
  Event booked(std::size_t input, Event event) const {
    if (event.offset >= counted_from_[input]) event.book_reading(query_);
    return event;
  }
  // Whether any record of the inputs is erased.
  bool has_erased() const { return !std::ranges::all_of(erased_, &ErasedOffsets::empty); }
  const UndoneList& list() const { return list_; }
  // Makes consumption() follow the entries that are taken. The evaluator computes no window after this object's end.
  void give_replacements_to(Evaluator& evaluator) const;

  // Acts on the list's new entries. True if the engine, a table or previous() has data that they take back: the caller
  // then has to commit at once, and start the task again.
  Result<bool> take_entries(Engine& engine);
  // Whether some entries are taken and not yet obeyed.
  bool is_working() const { return obeyed_ < taken_; }
  bool has_taken(std::int64_t entry) const { return entry < taken_; }
  // A command may be waiting for this task's progress.
  bool is_recent() const;
  // Results with these times stay as they are, although they may rest on what was taken back.
  void note_stale(Range times);
  // `edgelog recompute` has named these windows. `earlier` says whether it could also name those before them.
  enum class Earlier : std::uint8_t { none, computable, fixed };
  void note_recomputed(Range windows, Earlier earlier);
  // The next commit completes the work on all entries that are taken.
  void finish() { obeyed_ = taken_; }
  void stamp(Checkpoint& checkpoint) const;

 private:
  bool admits_import(std::size_t input, const Event& event) const {
    return wants_imports_ && event.offset >= counted_from_[input];
  }
  Status take_entry(Engine& engine, UndoneList::Change& change);
  void take_period(Engine& engine, const UndoneList::Change& change);
  Status take_places(Engine& engine, UndoneList::Change& change);
  void withdraw(Engine& engine, Range times);

  const Assignment& task_;
  const Query& query_;
  UndoneList& list_;
  const std::atomic<bool>& stop_;
  const bool uses_previous_, wants_imports_;
  std::vector<std::int64_t> counted_from_;    // for each input
  std::vector<const ErasedOffsets*> erased_;  // likewise
  std::int64_t taken_ = 0, obeyed_ = 0;       // the next offsets of the list
  Range stale_;
  std::int64_t stale_at_ = 0;
  Millis joined_until_ = no_time;
  bool needs_restart_ = false;
  Instant recent_until_{};
};

}  // namespace edgelog::streams
