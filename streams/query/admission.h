#pragma once
// Decides whether a query may run on its topics, and beside the results that they have. A worker takes the facts from
// the log, and `edgelog plan` from a folder and its earlier versions. Pure.
#include <map>
#include <optional>
#include <string>

#include "streams/query/query.h"

namespace edgelog::streams {

// What a topic's settings let the log delete. All is unset for a user who may not read them.
struct RetentionPolicy {
  std::optional<Millis> age_max;         // end_of_time: unlimited
  bool by_age_only = false;              // there is no limit on its size
  std::optional<Millis> compaction_lag;  // set if it is compacted
  bool deletes = true;                   // false if it is only compacted
};
RetentionPolicy policy_of(std::map<std::string, std::string> settings);

// Fails if an input deletes records too soon for late ones to correct their windows. The caller exempts a topic that a
// lake keeps, unless the query calls previous().
Status check_input_lasts(const Query& query, const std::string& topic, const RetentionPolicy& policy);
// For a query that calls previous(). `policy` is that of its result topic.
Status check_results_last(const Query& query, const RetentionPolicy& policy);
// Such a query reads its results back, so no other one for which names_its_task() holds may write there.
Error shares_topic_of_previous(const Query& query, const std::string& other);
bool names_its_task(const Query& query, bool uses_previous);
// Each task of such a query with `split` has a partition of the result topic.
Status check_results_align(const Query& query, std::int64_t of_results, std::int64_t of_input);
// Takes the number of partitions of each input topic.
Status check_inputs_align(const Query& query, const std::map<std::string, std::int64_t>& partitions);

// Tasks of the two kinds neither fence each other nor correct each other's results.
Status check_same_split(const Query& query, bool was_split);

// How the results in a query's topic were made.
struct EarlierResults {
  std::string grid;  // as Query::grid; empty if it is unknown
  bool has_windows = false;
  bool has_other_time = false;
};
// For results that the query has written itself.
Status check_same_windows(const Query& query, const EarlierResults& own);
// A query without offsets repeats none of these results if they are all older than this. Nothing: it may repeat any.
std::optional<Millis> first_own_result(const Query& query, const EarlierResults& earlier, Millis now);
// The refusals for one that would. `way_on` says how to continue after the results.
Error repeats_predecessor(const Query& query, const std::string& predecessor, const std::string& way_on);
Error repeats_other_inputs(const Query& query, const std::string& way_on);

}  // namespace edgelog::streams
