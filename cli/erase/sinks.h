#pragma once
// The command's side of an erasure or an undo in sinks. The sinks follow the requests themselves, so this only waits
// for their reports and says what is left.
#include "cli/erase/remains.h"

namespace edgelog::ops::erasing {

// Each sink and each other consumer of the topics is in at least one of the lists. Queries and lakes are in none.
struct SinkOutcomes {
  std::vector<std::string> done = {};      // whole sentences, such as "Erased 2 rows of table doors from the sink db."
  Remainders remainders = {};              // each with the step that ends it
  std::vector<std::string> failures = {};  // clauses; the command must then exit with 1
  std::int64_t rows = 0;                   // that the sinks have deleted
};

struct SinkSearch {
  std::vector<std::string> topics;  // For one without a request, its sinks are only listed.
  std::vector<std::string> ids;     // of stored requests; all of them undo imports, or none does
  bool undoes_replay = false;       // Unlike other imports, a replay has reached webhooks.
};

// It shows progress, and waits at most for `timeout`, or half a minute for a sink that does not begin.
SinkOutcomes await_sinks(Cluster& cluster, const SinkSearch& search, Duration timeout);
// A sentence for each sink that reads these topics, since only the sink can count its rows.
Result<std::vector<std::string>> preview_sinks(Cluster& cluster, const std::vector<std::string>& topics);

}  // namespace edgelog::ops::erasing
