#pragma once
// The running queries' part of an erasure, or of an undone import. Queries follow edgelog.undone by themselves, and
// compute their windows again. A command only has to tell them what a lake loses, and to wait for them.
#include "cli/lake/lakes.h"

namespace edgelog::ops::erasing {

// Call it before the requests are sent; they need only their ids, topics, periods and conditions. A row that a lake has
// deleted leaves no place, and no query could tell which of its old windows to compute again. So this searches the
// tables that queries read, and lists the period of those rows. If a lake does not answer, it lists the request's
// whole period. Nothing follows from it unless the request is sent. The logins must be able to read edgelog.undone.
Status list_lake_periods(Cluster& cluster, const cli::Lakes& lakes, const std::vector<lake::Request>& requests);
// Lets queries act on each period whose request all lakes have obeyed, also on those of earlier commands.
// await_queries() begins with this; a command that does not wait for queries calls it after the lakes have replied.
Status release_lake_periods(Cluster& cluster, cli::Lakes& lakes);

// What was taken back.
struct Withdrawal {
  std::vector<std::string> topics;                             // of the events; those downstream may be among them
  std::int64_t from_ms = 0, to_ms = INT64_MAX;                 // of an erasure with --from or --to
  std::string import = {};                                     // the id of an undone import; empty for an erasure
  std::map<std::string, std::vector<std::int64_t>> ends = {};  // of each topic, when it got its request
};

struct QueryOutcome {
  enum class State : std::uint8_t {
    done,
    ends_by_itself,  // It has obeyed, but some results cannot be computed again.
    needs_step,      // likewise
    not_done         // The command has to exit with 1.
  };
  State state = State::done;
  std::string query;
  std::string what;      // a sentence, or for the two middle states the results that remain
  std::string how = {};  // when or how those end, or the remedy; empty if it is done

  // Without a full stop.
  std::string line() const { return how.empty() ? what : what + ": " + how; }
};

// Waits for each query that reads the topics, also as a table or down a chain, for `timeout` in all, and shows its
// progress. It gives up early on a query that no instance runs. It also hides the results that a query has retracted or
// corrected, since they may have the erased value, and those that a query without windows has made of
// the events (queries_results.h). Repeating it changes nothing.
Result<std::vector<QueryOutcome>> await_queries(Cluster& cluster, cli::Lakes& lakes, const Withdrawal& withdrawal,
                                                Duration timeout);
// The same after `edgelog recompute`, for that query and those behind it. Their goal is the end of edgelog.undone.
Result<std::vector<QueryOutcome>> await_recomputation(Cluster& cluster, const cli::Lakes& lakes,
                                                      const std::string& query, Duration timeout);

}  // namespace edgelog::ops::erasing
