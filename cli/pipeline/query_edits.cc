// Gathers the facts by which streams/query/admission.h judges an edited query. A worker has them from checkpoints and
// results, which the role planner may not read, so this compares the query's files instead.
#include <fmt/format.h>

#include <algorithm>

#include "cli/pipeline/job_effects.h"
#include "common/io/loop.h"
#include "lake/reader/log_start.h"
#include "streams/query/admission.h"

namespace edgelog::ops::applying {
namespace {

using streams::Query;

constexpr const char* after_deleted_results =
    "set `start` to the present; retention has deleted earlier results, but sinks and lakes may have them";

// Only its worker knows the zone of a file that names none.
bool has_other_windows(const Query& old, const Query& now) {
  const auto lengths = [](const Query& query) { return query.grid.substr(0, query.grid.find(" in ")); };
  return old.lacks_zone() || now.lacks_zone() ? lengths(old) != lengths(now) : old.grid != now.grid;
}

// A file without `time` keeps the one that it has run with, which was `record` before version 0.10.
bool has_other_time(const Query& old, const Query& now) {
  for (const streams::Source& source : now.sources)
    for (const streams::Source& earlier : old.sources)
      if (source.topic == earlier.topic && source.time.name != earlier.time.name) return true;
  if (now.has_default_time || now.time_source == old.time_source) return false;
  if (now.former_time == old.time_source || old.former_time == now.time_source) return false;
  return !old.has_default_time || (now.time_source != streams::TimeSource::record && !now.former_time);
}

bool shares_input(const Query& one, const Query& other) {
  return std::ranges::any_of(one.sources, [&](const streams::Source& source) {
    return std::ranges::contains(other.sources, source.topic, &streams::Source::topic);
  });
}

streams::EarlierResults results_of(const Query& old, const Query& now) {
  return {has_other_windows(old, now) ? old.grid : now.grid, static_cast<bool>(old.windows),
          now.windows && has_other_time(old, now)};
}

Status check_edit(const Query& old, const Query& now) {
  if (shares_input(old, now)) TRY(streams::check_same_split(now, old.split));
  return old.to == now.to ? streams::check_same_windows(now, results_of(old, now)) : Ok{};
}

class QueryCheck {
 public:
  QueryCheck(const Planning& planning, const JobHistory& history, const JobFlow& job, Plan& plan)
      : cluster_(planning.installation.cluster),
        history_(history),
        query_(*job.query),
        select_(planning.folder.selects.at(query_.name)),
        plan_(plan) {
    for (const JobFlow& old : history.past)
      if (old.title == job.title && cluster_.topic(old.query->to)) versions_.push_back(&*old.query);
  }

  bool has_run() const { return !versions_.empty(); }

  Status run() {
    for (const Query* old : versions_)
      if (const Status goes_on = check_edit(*old, query_); !goes_on) return refuse(goes_on.error());
    if (std::ranges::contains(versions_, query_.to, &Query::to)) return check_other_inputs();
    if (has_run() && !query_.windows) return Ok{};  // It continues at its offsets, and repeats nothing.
    return check_predecessors();
  }

 private:
  Status refuse(const Error& refusal) {
    plan_.obstacles.push_back(refusal.what);
    return Ok{};
  }

  // Whether retention may have deleted results that the query would write again. Sinks and lakes still have those.
  Result<bool> repeats_deleted_results(const streams::EarlierResults& earlier, bool has_offsets) {
    if (!cluster_.topic(query_.to)) return false;
    const auto partitions = TAKE(read_partitions(cluster_, query_.to));
    const std::int64_t deleted_before = log_complete_since_ms(cluster_, partitions);
    if (deleted_before == 0) return false;
    const auto first = streams::first_own_result(query_, earlier, io::wall_now().value());
    return has_offsets || !first || (query_.windows ? query_.windows.end_of(*first) : *first) < deleted_before;
  }

  // Windows that can be corrected continue after the last result by themselves.
  Status check_other_inputs() {
    if (query_.windows && !select_.uses_previous) return Ok{};
    if (std::ranges::any_of(versions_, [&](const Query* old) { return shares_input(*old, query_); })) return Ok{};
    const auto has_results = TAKE(has_record_since(cluster_, query_.to, query_.start));
    if (has_results)
      return refuse(streams::repeats_other_inputs(query_, "set `start` to a time after the last of them"));
    const auto had_results = TAKE(repeats_deleted_results(results_of(query_, query_), false));
    return had_results ? refuse(streams::repeats_other_inputs(query_, after_deleted_results)) : Ok{};
  }

  // Different queries may share a topic. One that is gone and read the same input was most likely this one.
  bool is_predecessor(const JobFlow& old) const {
    if (!old.query || old.is_stuck || old.query->name == query_.name || old.query->to != query_.to) return false;
    const JobFlow* const kept = find_flow(history_.after, old.title);
    const bool is_gone_or_copied = kept == nullptr || (kept->query->sql == query_.sql && kept->query->to == query_.to &&
                                                       kept->query->grid == query_.grid);
    return is_gone_or_copied && shares_input(*old.query, query_);
  }

  Status check_predecessors() {
    for (const JobFlow& old : history_.past) {
      if (!is_predecessor(old)) continue;
      const auto first = streams::first_own_result(query_, results_of(*old.query, query_), io::wall_now().value());
      const auto repeats = TAKE(has_record_since(cluster_, query_.to, has_run() ? 0 : first.value_or(0)));
      const auto repeats_deleted = TAKE(repeats_deleted_results(results_of(*old.query, query_), has_run()));
      if (!repeats && !repeats_deleted) continue;
      const std::string& name = old.query->name;
      const char* const start = repeats ? "set `start` to a time after its last result" : after_deleted_results;
      return refuse(
          streams::repeats_predecessor(query_, name, fmt::format("remove {} first and then {}", name, start)));
    }
    return Ok{};
  }

  Cluster& cluster_;
  const JobHistory& history_;
  const Query& query_;
  const SelectFacts& select_;
  Plan& plan_;
  std::vector<const Query*> versions_;  // its earlier files whose result topics exist
};

void check_none_waits_for(const Query& removed, const Jobs& after, Plan& plan) {
  if (!removed.windows || after.creates(removed.to)) return;
  for (const auto& [reader, query] : after.queries)
    if (std::ranges::contains(query.topics(), removed.to))
      plan.obstacles.push_back(
          fmt::format("the query {} would wait for the open windows of the removed query {}; remove both, or give "
                      "it another input",
                      reader, removed.name));
}

void check_removed_queries(const JobHistory& history, const Jobs& after, Plan& plan) {
  for (const JobFlow& old : history.before)
    if (old.query && !after.queries.contains(old.query->name)) check_none_waits_for(*old.query, after, plan);
}

}  // namespace

Status check_queries(const Planning& planning, const JobHistory& history, const LabelsBySite& sites, Plan& plan) {
  const Jobs& jobs = planning.folder.jobs;
  const bool follows_sites =
      std::ranges::any_of(jobs.queries, [](const auto& entry) { return entry.second.lacks_zone(); });
  auto selects = planning.folder.selects;
  if (follows_sites && sites != labels_in(planning.folder)) selects = TAKE(read_select_facts(planning.folder, sites));
  Cluster& cluster = planning.installation.cluster;
  for (const JobFlow& job : history.after) {
    if (!job.query) continue;
    QueryCheck check(planning, history, job, plan);
    // The way back from an edit that a worker has refused must stay open.
    if (const JobFlow* const old = find_flow(history.before, job.title); old == nullptr || !old->is_stuck)
      TRY(check.run());
    // Away from its server, a worker's own query is known only by its title.
    const auto is_added = [&](const Change& change) { return change.mark == '+' && change.text == job.title; };
    if (check.has_run() || (cluster.topic(job.query->to) && std::ranges::none_of(plan.changes, is_added))) continue;
    // A query that has run keeps its divisions and its zone.
    if (const std::string& refusal = selects.at(job.query->name).refusal_if_new; !refusal.empty())
      plan.obstacles.push_back(refusal);
  }
  check_removed_queries(history, jobs, plan);
  return Ok{};
}

}  // namespace edgelog::ops::applying
