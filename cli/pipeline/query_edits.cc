// Foresees the refusals of streams/kafka/edits.cc and resume.cc. Those judge by checkpoints and results, which the role
// planner may not read, so this compares the query's files instead.
#include <fmt/format.h>

#include <algorithm>

#include "cli/pipeline/job_effects.h"
#include "common/io/loop.h"
#include "common/text/strings.h"

namespace edgelog::ops::applying {
namespace {

using streams::Query;

constexpr std::string_view begin_again = "give the query a new name and a new topic in `to`";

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

// Empty if the worker goes on with the new file.
std::string refusal_of_edit(const Query& old, const Query& now) {
  if (old.split != now.split && shares_input(old, now))
    return fmt::format("it has run with split = {}, and a change could repeat results", old.split);
  if (old.to != now.to) return "";
  if (has_other_windows(old, now))
    return fmt::format("its windows were {} and are now {}, so it would count records twice in the topic {}", old.grid,
                       now.grid, now.to);
  if (now.windows && has_other_time(old, now))
    return fmt::format("it has run with another `time`, so it would count records twice in the topic {}", now.to);
  return "";
}

// The time from which a query without offsets writes results that `old` may have written too.
std::int64_t first_own_result(const Query& old, const Query& now) {
  const std::int64_t start = now.start_latest ? io::wall_now().value() : now.start;
  if (start == streams::no_time || has_other_windows(old, now)) return 0;
  return now.windows ? now.windows.first_containing(start) : start;
}

class QueryCheck {
 public:
  QueryCheck(Cluster& cluster, const JobHistory& history, const JobFlow& job, Plan& plan)
      : cluster_(cluster), history_(history), query_(*job.query), plan_(plan) {
    for (const JobFlow& old : history.past)
      if (old.title == job.title && cluster.topic(old.query->to)) versions_.push_back(&*old.query);
  }

  bool has_run() const { return !versions_.empty(); }

  Status run() {
    for (const Query* old : versions_)
      if (const std::string reason = refusal_of_edit(*old, query_); !reason.empty())
        return refuse(fmt::format("{}; {}", reason, begin_again));
    if (std::ranges::contains(versions_, query_.to, &Query::to)) return check_other_inputs();
    if (has_run() && !query_.windows) return Ok{};  // It continues at its offsets, and repeats nothing.
    return check_predecessors();
  }

 private:
  Status refuse(const std::string& reason) {
    plan_.obstacles.push_back(fmt::format("{}: {}", query_.path, reason));
    return Ok{};
  }

  // Windows that can be corrected continue after the last result by themselves.
  Status check_other_inputs() {
    if (query_.windows && !text::lower_case(query_.sql).contains("previous(")) return Ok{};
    if (std::ranges::any_of(versions_, [&](const Query* old) { return shares_input(*old, query_); })) return Ok{};
    const auto has_results = TAKE(has_record_since(cluster_, query_.to, query_.start));
    if (!has_results) return Ok{};
    return refuse(
        fmt::format("the topic {} has results that it computed from other input topics, so the same events could count "
                    "twice; set `start` to a time after the last of them, or {}",
                    query_.to, begin_again));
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
      const auto repeats =
          TAKE(has_record_since(cluster_, query_.to, has_run() ? 0 : first_own_result(*old.query, query_)));
      if (repeats)
        return refuse(fmt::format(
            "the topic {0} has results of the query {1}, and under a new name they would all count twice; name the "
            "file "
            "{1}.toml again, give it a new topic in `to`, or remove {1} first and then set `start` to a time after its "
            "last result",
            query_.to, old.query->name));
    }
    return Ok{};
  }

  Cluster& cluster_;
  const JobHistory& history_;
  const Query& query_;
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

Status check_queries(const Planning& planning, const JobHistory& history, const std::set<std::string>& zones,
                     Plan& plan) {
  const Jobs& jobs = planning.folder.jobs;
  Cluster& cluster = planning.installation.cluster;
  for (const JobFlow& job : history.after) {
    if (!job.query) continue;
    QueryCheck check(cluster, history, job, plan);
    // The way back from an edit that a worker has refused must stay open.
    if (const JobFlow* const old = find_flow(history.before, job.title); old == nullptr || !old->is_stuck)
      TRY(check.run());
    // A query that has run keeps its zone. Away from its server, a worker's own query is known only by its title.
    const auto is_added = [&](const Change& change) { return change.mark == '+' && change.text == job.title; };
    if (check.has_run() || std::ranges::none_of(plan.changes, is_added)) continue;
    if (const Status zoned = jobs.check_zone(*job.query, zones); !zoned) plan.obstacles.push_back(zoned.error().what);
  }
  check_removed_queries(history, jobs, plan);
  return Ok{};
}

}  // namespace edgelog::ops::applying
