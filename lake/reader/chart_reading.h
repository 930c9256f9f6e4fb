#pragma once
// Fills the series of one step of a chart, from the lake and the log. Of a query's results it takes the last correction
// of each. One thread.
#include <tuple>

#include "common/text/results.h"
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
  // Moves the starts of the ranges behind what it has read. Once it has met a result, it reads them to their ends,
  // since any later record may replace that.
  Status read_until(std::vector<Range>& ranges, Instant deadline);
  // Whether a record has replaced a result, which an earlier step may have counted.
  bool has_corrections() const { return has_corrections_; }

 private:
  struct ResultRow {
    std::int64_t happened_ms = 0;
    std::string value;
  };
  using ResultPlace = std::tuple<std::int64_t, std::string_view, std::string>;  // window, key and query

  void add(const EventView& event);
  void add_result(const EventView& event, std::string_view key, const text::WindowResult<std::string_view>& result);
  void chart_results();
  Status read_range(Range& range, Instant deadline);
  Status read_rows(Range& range);
  Status read_records(Range& range);

  Cluster& cluster_;
  Search& search_;
  LookBack& look_back_;
  SeriesByKey& series_;
  std::map<ResultPlace, std::vector<ResultRow>> results_;
  std::size_t result_bytes_ = 0;
  bool has_corrections_ = false;
};

}  // namespace edgelog::ops
