#pragma once
// Computes closed windows again after their rows have left the engine. The caller feeds it the task's earlier results
// and the input records, then takes the windows one by one. One thread.
#include <string>

#include "streams/core/ranges.h"
#include "streams/engine/evaluator.h"
#include "streams/engine/site_histories.h"

namespace edgelog::streams {

class Correction {
 public:
  // `empty_from` is that of the engine's store.
  Correction(Evaluator& evaluator, Ranges windows, Millis empty_from, const std::string& directory);

  // Before the first record. `by_site`: only the sites of the records that note() calls late are corrected, and each is
  // judged alone. Otherwise the caller gives up the windows before `complete_from`.
  void allow_for(Expiry expiry, bool by_site);
  // Before the first record. It is Engine::redo().
  void redo(Range windows);
  // Before the first record. A late record then raises only the alarms that it would raise beside those of
  // take_erased(). Otherwise a door that arrives late, with a badge that is erased, would pass for a break-in.
  void spare_alarms(const std::string& directory);
  bool spares_alarms() const { return with_erased_.has_value(); }
  // After allow_for(), for each record. `delivery` may be left out if no window is before `complete_from`.
  void note(const Event& event, bool is_late, const std::optional<Delivery>& delivery);
  // After the last record. Returns the windows that retention keeps from being corrected, beyond those of single sites.
  Ranges finish_reading();

  // Both ignore what belongs to other windows. Code::full: try fewer windows.
  Status take_written(const Output& result);
  // `origin` and `edited` are those of its partition's checkpoint.
  Status take(const Event& event, std::int64_t origin, Millis now, std::int64_t edited = 0);
  Status take_erased(const Event& event, std::int64_t origin, Millis now);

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
  Status take_row(const Event& event, std::size_t source, bool started, bool& usable);
  Status correct_whole(Millis window);
  Status correct_sites(Millis window);
  void report_doubt(const std::string& site, Range windows, bool is_written);

  Evaluator& evaluator_;
  const Query& query_;
  Ranges pending_, unusable_;
  WindowStore store_;
  std::optional<WindowStore> with_erased_;  // see spare_alarms()
  Range redo_;
  Causes causes_;
  std::int64_t rejected_ = 0;
  std::string first_rejection_;
  std::optional<SiteHistories> histories_;
  std::optional<LateSites> late_;                 // Nothing: all sites are corrected.
  std::set<Millis> unbridged_;                    // see SiteHistories::finish()
  std::map<std::string, Millis> reported_until_;  // by site
};

}  // namespace edgelog::streams
