#pragma once
// Deletes the rows that requests name from one table. It searches again until it finds none, so a kill at any moment
// only makes the next attempt shorter. One thread.
#include "erase/match/eraser.h"
#include "erase/sink/row_events.h"
#include "erase/sink/sink_tables.h"
#include "ops/kafka/sink_reports.h"

namespace edgelog::connect {

struct TableErasure {
  const SearchedTable& table;
  const std::vector<lake::Request>& requests;  // all of them undo an import, or none does
  // The requests of each other topic that the table has rows of. A row does not say where it came from, so it goes
  // only if each topic's requests name it.
  std::vector<std::vector<lake::Request>> of_other_topics = {};
  RowEvents::Form form = {};
  // A column of `table` that has the second name in the database.
  std::pair<std::string, std::string> renamed = {};
};

class TableEraser {
 public:
  // `going_on` is called now and then; false stops.
  TableEraser(TableStore& store, const TableErasure& erasure, std::function<bool()> going_on);

  // False if the table has no column that the requests could name.
  bool has_work() const { return !events_.columns().empty(); }
  // Returns what it has done for each request, in their order.
  Result<std::vector<ops::ObeyedRequest>> run();
  // Deletes nothing, and returns how many rows each request names, or would name if they had a time.
  Result<std::vector<std::int64_t>> count();

 private:
  // The rows with a request's value.
  struct Counts {
    std::int64_t named = 0, later = 0, timeless = 0, shared = 0;
  };
  struct Search {
    std::set<std::string> fingerprints = {};
    std::size_t bytes = 0;
    bool is_cut = false;  // It has left further rows to the next search.
    std::map<std::string, Counts> by_request = {};
  };
  struct Page {
    lake::Schema schema;
    lake::Rows rows = {};
    std::vector<std::string> fingerprints = {};
  };
  Result<Search> search();
  void count_row(const lake::Rows& rows, std::size_t row, bool is_earlier, Counts& counts) const;
  void judge(Page& page, Search& search);
  Result<Search> delete_all();

  StoredRows& rows_;
  const std::string& table_;
  const std::set<std::string>& vanished_columns_;
  const std::vector<lake::Request>& requests_;
  const std::function<bool()> going_on_;
  const bool is_corrected_;
  const bool has_unmarked_imports_;  // The new rows of a replacement then differ from the old only by their later time.
  RowEvents events_;
  std::vector<Column> columns_;  // those of `events_`, as the database names them
  lake::Eraser by_value_, by_time_;
  std::deque<lake::Eraser> of_other_topics_;
  std::int64_t deleted_ = 0;
};

}  // namespace edgelog::connect
