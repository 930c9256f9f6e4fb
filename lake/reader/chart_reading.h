#pragma once
// Fills the series of one step of a chart, from the lake and the log. One thread.
#include "lake/reader/look_back.h"
#include "ops/model/series.h"

namespace edgelog::ops {

using SeriesByKey = std::map<std::string, Series, std::less<>>;

class ChartReading {
 public:
  // All must outlive it. `look_back` has widened the ranges.
  ChartReading(Cluster& cluster, Search& search, LookBack& look_back, SeriesByKey& series)
      : cluster_(cluster), search_(search), look_back_(look_back), series_(series) {}

  // Instead of LookBack::open(), for a search by keys and time alone, whose ranges no cursor has narrowed. It reads all
  // that the lake has, by columns, and leaves the ranges to the log.
  Status begin(std::vector<Range>& ranges);
  // Moves the starts of the ranges behind what it has read.
  Status read_until(std::vector<Range>& ranges, Instant deadline);

 private:
  void add(const EventView& event);
  Status read_rows(Range& range);
  Status read_records(Range& range);

  Cluster& cluster_;
  Search& search_;
  LookBack& look_back_;
  SeriesByKey& series_;
};

}  // namespace edgelog::ops
