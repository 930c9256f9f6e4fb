#pragma once
// The SQLite file in which `keep` holds a query's current results. It is a copy of the result topic and may be deleted.
// The schema is in docs/internals/formats.md, "Queries".
#include <optional>
#include <string>
#include <vector>

#include "common/sqlite/database.h"
#include "streams/kafka/assignment.h"

namespace edgelog::streams {

// The writer. One thread.
class KeptResults {
 public:
  explicit KeptResults(const Query& query) : query_(query) {}

  Status open(const Environment& environment);
  Result<Positions> positions();
  Status clear();
  // Stores results and positions in one transaction, and deletes what has expired.
  Status store(const std::vector<Output>& results, const Positions& positions, Millis now);

 private:
  const Query& query_;
  sqlite::Database database_;
};

struct ResultFilter {
  std::optional<std::string> key;
  Millis since = no_time, until = end_of_time;
  bool latest = false;  // only the newest result of each key
  std::int64_t limit = 1'000;
};

// {"results":[...],"more":false}: the newest results that match, oldest first. Any thread.
Result<std::string> kept_results_json(const Environment& environment, const Query& query, const ResultFilter& filter);

}  // namespace edgelog::streams
