#pragma once
// A run is one StoredRow with the cells of many rows, which have the same source, key and pane. Stores pass it on like
// any row, and the SELECT's tables take it apart. So years of a device's readings cost few steps on their way there.
#include <functional>
#include <string>

#include "streams/ask/row_decoder.h"

namespace edgelog::streams {

using TakeRun = std::function<Status(const StoredRow& run)>;

// A reading at midnight closes the day before it. SQL groups by the row's time, so that has to lie in that day.
const StoredRow* decode_at_booked_time(RowDecoder& decoder, const Source& source, const Event& event);

// Joins consecutive rows. One thread.
class RunPacker {
 public:
  // Without `windows`, all times are one pane.
  explicit RunPacker(Windows windows = {}) : windows_(std::move(windows)) {}

  // The row's first cell is its time.
  void add(std::size_t source, const Row& row);
  // The same, for a row whose cells the caller then appends.
  ByteWriter& begin_row(std::size_t source, std::string_view key, Millis time);
  // Gives the runs to `take`, in the order of their rows.
  Status drain(const TakeRun& take);

 private:
  void end_run();

  Windows windows_;
  ByteWriter packed_;  // the source, key and cells of each run
  // Of the run that is being filled.
  std::optional<std::size_t> start_;
  std::size_t source_ = 0;
  std::string key_;
  Range pane_ = {};
};

// Gives `take` each row of a run whose rows have so many cells.
Status split_run(const StoredRow& run, std::size_t cells_per_row, const TakeRun& take);

// Decodes a period's events on all cores, computes the columns of consumption(), and adds the partial rows. It has no
// use for results of queries, which correct each other. One thread.
class RunMaker {
 public:
  RunMaker(const Query& query, Select& select, const Period& period, const std::string& directory);

  // Call it once.
  Status make(const TakeRun& take);
  const Skipped& skipped() const { return skipped_; }
  std::uint64_t steps_in_doubt() const { return steps_in_doubt_; }

 private:
  struct Made;
  Result<Made> decode(EventStore::Slice slice) const;
  Status decode_all(const TakeRun& take);
  Status count_all(std::size_t source, const TakeRun& take);
  // `after_row` may drain `made`.
  Status count(std::size_t source, const KeyedRows::Group& meter, Made& made,
               const std::function<Status()>& after_row) const;
  TakePartial partials_to(std::size_t source, const TakeRun& take) const;

  Query query_;
  Select& select_;
  const Period& period_;
  const std::string directory_;
  std::deque<KeyedRows> readings_;  // by source; they wait here until each meter has all of its own
  Skipped skipped_;
  std::uint64_t steps_in_doubt_ = 0;
};

}  // namespace edgelog::streams
