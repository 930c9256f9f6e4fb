#pragma once
// Computes closed windows again after their rows have left the engine. The caller feeds it the task's earlier results
// and the input records, then takes the windows one by one. One thread.
#include <string>

#include "streams/core/ranges.h"
#include "streams/engine/evaluator.h"
#include "streams/engine/site_histories.h"

namespace edgelog::streams {

// Stands for a moment in a task's progress, given an offset of each input. It is never 0, and wraps around. While
// windows are dirty, it is the Output::basis of a query with tables.
std::uint32_t position_mark(const std::vector<std::int64_t>& offsets);

class Correction {
 public:
  // `empty_from` is that of the engine's store.
  Correction(Evaluator& evaluator, Ranges windows, Millis empty_from, const std::string& directory);

  // Before the first record. `by_site`: only the sites of the records that note() calls late are corrected, and each is
  // judged alone. Otherwise the caller gives up the windows before `complete_from`.
  void allow_for(Expiry expiry, bool by_site);
  // Before the first record. They are Engine::redo() and Engine::anew().
  void redo(Range windows, Range anew);
  // Before the first record, for a query with tables. Only the keys for which the late records make a difference are
  // corrected, and those whose results were written after the position_mark() `late_from`.
  void keep_to_dependent_keys(std::uint32_t late_from);
  // Exempts these windows from that.
  void correct_all_keys(Range windows) { anew_.add(windows); }
  // After allow_for(), for each record. `delivery` may be left out if no window is before `complete_from`.
  void note(const Event& event, bool is_late, const std::optional<Delivery>& delivery);
  // After the last record. Returns the windows that retention keeps from being corrected, beyond those of single sites.
  Ranges finish_reading();

  // Both ignore what belongs to other windows. Code::full: try fewer windows.
  Status take_written(const Output& result);
  // `origin` and `edited` are those of its partition's checkpoint.
  Status take(const Event& event, std::int64_t origin, Millis now, std::int64_t edited = 0, bool is_late = false);
  // A record that was taken back, and on which earlier results rest. It tells which keys depend on it.
  Status take_withdrawn(const Event& event, std::int64_t origin, Millis now);

  // Computes one window into the outbox; false if none is left.
  Result<bool> correct_next();
  Ranges give_up(Range windows) { return pending_.take(windows); }
  // Says how many records of the windows in redo() the query cannot use; empty if there are none.
  std::string unusable_records() const;
  // Gives up and returns the windows with records that the query could perhaps use before its file was edited, and
  // cannot use now. Call it after the last take().
  Ranges give_up_unusable();
  // A commit has to store these as dirty.
  const Ranges& pending() const { return pending_; }

 private:
  Status take_row(const Event& event, std::size_t source, bool started, bool is_late, bool& usable);
  Status note_baseline(Millis window);
  Status correct_whole(Millis window);
  Status correct_sites(Millis window);
  void report_doubt(const std::string& site, Range windows, bool is_written);

  Evaluator& evaluator_;
  const Query& query_;
  Ranges pending_, unusable_;
  const std::string directory_;
  WindowStore store_;
  std::optional<WindowStore> earlier_;  // the same rows without the late ones, and with the withdrawn ones
  std::uint32_t late_from_ = 0;
  Range redo_;
  Ranges anew_;
  Causes causes_;
  std::int64_t rejected_ = 0;
  std::string first_rejection_;
  std::optional<SiteHistories> histories_;
  std::optional<LateSites> late_;                 // Nothing: all sites are corrected.
  std::set<Millis> unbridged_;                    // see SiteHistories::finish()
  std::map<std::string, Millis> reported_until_;  // by site
};

}  // namespace edgelog::streams
