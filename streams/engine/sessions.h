#pragma once
// The rows of the topics in `from`, gathered into sessions: records of one key with no pause longer than the gap and no
// cut between them. A window sees all rows of the sessions whose last record it contains. One thread.
#include <map>
#include <set>
#include <string>
#include <utility>

#include "streams/engine/row_sorter.h"
#include "streams/query/scratch.h"

namespace edgelog::streams {

class Sessions {
 public:
  explicit Sessions(const Query& query) : query_(query) {}

  Status add(const StoredRow& row);
  Status read(Millis window, const TakeRow& take) const;
  // Keeps what `window` and later ones need. A late record may join any two sessions since the last cut.
  void drop_before(Millis window);
  bool crowded() const;
  Status spill(Scratch& scratch);

  std::size_t rows() const { return rows_; }
  std::size_t resident_bytes() const { return resident_; }
  std::size_t overhead_bytes() const { return overhead_; }

 private:
  // The rows that would be one session if none of them were retracted.
  struct Run {
    std::string group;
    Millis start = 0, end = 0;
    Bucket bucket = {};
    std::size_t rows = 0;
    bool has_retraction = false;
  };
  using Runs = std::map<std::pair<std::string, Millis>, Run>;  // by group and start

  Run& run_for(std::string_view group, Millis time);
  Status pass_on(std::span<const StoredRow> rows, Millis window, const TakeRow& take) const;

  const Query& query_;
  Runs runs_;
  std::set<std::pair<Millis, const Run*>> by_end_;
  Millis longest_with_retraction_ = 0;  // of all runs so far
  std::size_t rows_ = 0, resident_ = 0;
  std::size_t overhead_ = 0;  // bytes that cannot be spilled
};

}  // namespace edgelog::streams
