#pragma once
// A question opens its SELECT several times, since it learns the fields only from the events. This keeps the tables of
// its files meanwhile, in a scratch file, so that each file is read once. One thread.
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "streams/sql/table.h"
#include "streams/sql/temporary_files.h"

namespace edgelog::streams {

class TableCopies {
 public:
  // Loads the tables of files into `database`, which has no table yet and is in a transaction. Each call must be for
  // the same question. If there is no room for a copy, each call reads the files.
  Status load(sqlite::Database& database, std::deque<Table>& tables, const Query& query, const std::string& directory);

 private:
  void keep(sqlite::Database& database, const std::deque<Table>& tables, const Query& query,
            const std::string& directory);
  Status restore(sqlite::Database& database, std::deque<Table>& tables, const Query& query);

  std::optional<TemporaryFiles> files_;
  sqlite::Database copy_;
  std::vector<Table::Loaded> loaded_;  // for each table; empty if there is no copy
};

}  // namespace edgelog::streams
