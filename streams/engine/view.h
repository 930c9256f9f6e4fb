#pragma once
// The rows of one source, by pane, and what a window sees of them: its own rows, its margins, and with `last` the row
// of each key that was in force before. One thread.
#include <map>
#include <utility>

#include "streams/engine/counter_columns.h"
#include "streams/engine/last_rows.h"
#include "streams/engine/row_sorter.h"
#include "streams/query/scratch.h"

namespace edgelog::streams {

class View {
 public:
  View(const Query& query, std::size_t source) : query_(query), index_(source), source_(query.sources[source]) {}

  Status add(Millis pane, const StoredRow& row);
  // The order of a key's rows does not depend on the order in which partitions were read.
  Status read(Millis window, Millis known_until, const FindReplacements& find, const TakeRow& take);
  // Keeps what `window` and later ones need.
  Status drop_before(Millis window);
  Status spill(Scratch& scratch);

  std::size_t rows() const { return rows_; }
  std::uint64_t steps_in_doubt() const { return steps_in_doubt_; }  // of all reads
  std::size_t resident_bytes() const { return resident_; }
  std::size_t overhead_bytes() const;  // of the panes, which cannot be spilled

 private:
  struct Part {  // what one partition adds to a pane
    Bucket bucket;
    std::size_t rows = 0, bytes = 0;
    bool revised = false;
  };
  using Parts = std::map<std::pair<Millis, std::int32_t>, Part>;
  struct Span {
    Millis from = 0, to = 0;
    Millis known_until = end_of_time;
  };

  Parts::iterator first_part(Millis pane) { return parts_.lower_bound({pane, INT32_MIN}); }
  template <class Take>
  Status read_panes(Span panes, Take take);
  Status read_sorted(Span span, std::size_t bytes, const FindReplacements& find, const TakeRow& take);
  Status pass_on(std::span<const StoredRow> rows, Span span, const TakeRow& take) const;
  Status advance_recent(Millis pane);
  Status check_memory() const;
  void remember(LastRows& rows, const StoredRow& row) const;

  const Query& query_;
  const std::size_t index_;
  const Source& source_;
  const Millis memory_span_ = source_.last + source_.silence;  // how long a key's newest rows count
  const std::size_t depth_ = source_.counters.empty() ? 1 : meter::history;
  std::uint64_t steps_in_doubt_ = 0;
  Parts parts_;
  Millis first_pane_ = no_time;  // earlier rows are dropped, or are in `dropped_`
  LastRows dropped_{depth_};
  LastRows recent_{depth_};  // saves reading the panes before `recent_until_` for each window
  Millis recent_until_ = no_time;
  std::size_t rows_ = 0, resident_ = 0;
};

}  // namespace edgelog::streams
