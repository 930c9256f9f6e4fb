#pragma once
// Looks for a request's rows where an owner's rename may have put them. A wrong guess would take the rows of another
// topic or field, so it deletes none, and the command fails while any is there. One thread.
#include "erase/sink/table_eraser.h"

namespace edgelog::connect {

// Adds a place to those in ObeyedRequest::left.
void add_left(ops::ObeyedRequest& obeyed, const std::string& rows);

class RenamedRows {
 public:
  // `obeyed` has an entry for each request, in their order. `going_on` is as for TableEraser.
  RenamedRows(TableStore& store, const std::vector<lake::Request>& requests, std::vector<ops::ObeyedRequest>& obeyed,
              std::function<bool()> going_on)
      : store_(store), requests_(requests), obeyed_(obeyed), going_on_(std::move(going_on)) {}

  // One of SinkTables::strays.
  Status search_stray(const SearchedTable& table, RowEvents::Form form);
  // Reads each of the table's successors in the place of each vanished column that a request needs.
  Status search_successors(const SearchedTable& table, RowEvents::Form form);

 private:
  // `indexes` say which of `requests_` those of the erasure stand for.
  Status add_counts(const TableErasure& erasure, const std::vector<std::size_t>& indexes, const std::string& place);
  Status search_as(const SearchedTable& table, RowEvents::Form form, const std::string& vanished);

  TableStore& store_;
  const std::vector<lake::Request>& requests_;
  std::vector<ops::ObeyedRequest>& obeyed_;
  const std::function<bool()> going_on_;
};

}  // namespace edgelog::connect
