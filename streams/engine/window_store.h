#pragma once
// The rows of some windows, and fingerprints of the results that were written for them. A task has one store for its
// live windows, and one for each correction from the log. One thread.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "streams/query/cells.h"
#include "streams/query/output.h"
#include "streams/query/scratch.h"

namespace edgelog::streams {

class WindowStore {
 public:
  WindowStore(const Query& query, const std::string& directory) : query_(query), scratch_(directory, query.scratch) {}

  void add(Millis pane, std::size_t source, const Row& row);
  // Notes a result or retraction that is in the result topic. Those of one key come in the topic's order.
  void add_written(const Output& result);
  // Given all results of a window, returns what has to be written: changed keys, and retractions of vanished ones.
  Result<std::vector<Output>> revise(Millis window, std::vector<Output> results);

  // Calls `take(source, row)` for each row of the window, always in the same order.
  template <class Take>
  Status read(Millis window, Take take) const {
    const auto end = panes_.lower_bound(window + query_.windows.size);
    for (auto pane = panes_.lower_bound(window); pane != end; ++pane)
      for (std::size_t source = 0; source < pane->second.sources.size(); ++source)
        TRY(pane->second.sources[source].read([&](std::string_view& rest) { return take(source, unpack_row(rest)); }));
    return Ok{};
  }

  // The first window with rows, from the window `from` on; end_of_time if there is none.
  Millis next_window(Millis from) const;
  void drop_before(Millis window);
  bool crowded() const { return resident_ > query_.resident_bytes_max(); }
  Status spill();

  std::size_t rows() const { return rows_; }
  std::size_t scratch_bytes() const { return scratch_.bytes(); }

 private:
  struct Pane {
    std::vector<Bucket> sources;
    std::size_t rows = 0;
  };

  const Query& query_;
  Scratch scratch_;
  std::map<Millis, Pane> panes_;
  std::map<Millis, Bucket> written_;
  std::size_t resident_ = 0, rows_ = 0;
};

}  // namespace edgelog::streams
