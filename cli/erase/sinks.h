#pragma once
// The command's side of an erasure or an undo in sinks. The sinks follow the requests themselves, so this only waits
// for their reports and says what is left.
#include "cli/erase/remains.h"
#include "ops/kafka/roles.h"

namespace edgelog::ops::erasing {

// Each sink and each other consumer of the topics is in at least one of the lists. Queries and lakes are in none.
struct SinkOutcomes {
  std::vector<std::string> done = {};      // whole sentences, such as "Erased 2 rows of table doors from the sink db."
  Remainders remainders = {};              // each with the step that ends it
  std::vector<std::string> failures = {};  // clauses; the command must then exit with 1
  std::int64_t rows = 0;                   // that the sinks have deleted
};

// `ids` are those of requests that are stored in edgelog.connect.erasures; all of them undo imports, or none does.
// It shows progress, and waits at most for `timeout`, or half a minute for a sink that does not begin.
SinkOutcomes await_sinks(Cluster& cluster, const std::vector<std::string>& topics, const std::vector<std::string>& ids,
                         Duration timeout);

// Whether these rights are those of the role `sink`, of any version.
bool is_sink_login(const Rights& rights);
// Gives the logins that sinks got before version 0.10 the right to read the requests. await_sinks() does that too.
Status let_sinks_read_requests(Cluster& cluster);

}  // namespace edgelog::ops::erasing
