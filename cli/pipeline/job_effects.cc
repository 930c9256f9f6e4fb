#include "cli/pipeline/job_effects.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "ops/kafka/reader.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"
#include "ops/pipeline/readiness.h"

namespace edgelog::ops::applying {
namespace {

bool has_route(const JobFlow* job, const Route& route) {
  return job != nullptr && std::ranges::contains(job->routes, route);
}

bool meets_any(const JobFlow* job, const Route& route) {
  return job != nullptr && std::ranges::any_of(job->routes, [&](const Route& own) { return own.meets(route); });
}

// Different queries may share a topic, and check_queries() has the worker's rule for a new name. But no worker notices
// that another query has filled the pause of one that returns, or has left the topic to a new one.
bool query_would_repeat(const JobHistory& history, const JobFlow& job, const Route& route, const JobFlow& other) {
  const JobFlow* const kept = find_flow(history.after, other.title);
  if (other.is_stuck || meets_any(kept, route) || find_flow(history.before, job.title) != nullptr) return false;
  if (find_flow(history.past, job.title) != nullptr) return true;
  return kept != nullptr && !job.query->start_latest && job.query->start == streams::no_time;
}

bool would_repeat(const JobHistory& history, const JobFlow& job, const Route& route, const JobFlow& other) {
  if (other.title == job.title || !meets_any(&other, route)) return false;
  return !job.query || !other.query || query_would_repeat(history, job, route, other);
}

std::string repetition_text(const Route& route, const JobFlow& other, bool other_stays) {
  const std::string_view verb = other_stays ? "writes" : "has written";
  if (route.connection.empty()) return fmt::format("writes the topic {}, which the {} {}", route.to, other.title, verb);
  return fmt::format("writes the records of {} twice, since the {} {} them to the same place of the connection {}",
                     route.from, other.title, verb, route.connection);
}

// Each job has offsets of its own, so a new name starts from the beginning.
void check_route_is_free(const Planning& planning, const JobHistory& history, const JobFlow& job, const Route& route,
                         Plan& plan) {
  const auto is_rival = [&](const JobFlow& other) { return would_repeat(history, job, route, other); };
  const auto staying = std::ranges::find_if(history.after, is_rival),
             gone = std::ranges::find_if(history.past, is_rival);
  const bool stays = staying != history.after.end();
  if (!stays && (gone == history.past.end() || !planning.installation.cluster.topic(route.topic()))) return;
  const std::string effect = repetition_text(route, stays ? *staying : *gone, stays);
  if (!planning.may_replace)
    plan.obstacles.push_back(fmt::format(
        "the {} {}; keep one name for this job, or give it {}. If that is meant, as after you have emptied the target, "
        "add --allow-replace",
        job.title, effect, route.connection.empty() ? "a new topic" : "a new `table` or connection"));
  else if (Change* const change = change_of_job(plan, job.title))
    change->add_loss(effect);
}

// Only its server knows which database a connection names.
void warn_of_other_connection(const JobHistory& history, const JobFlow& job, const Route& route, Change& change) {
  for (const JobFlow& old : history.before)
    for (const Route& theirs : old.routes)
      if (old.title != job.title && theirs.from == route.from && theirs.to == route.to && !theirs.connection.empty() &&
          theirs.connection != route.connection && !has_route(find_flow(history.after, old.title), theirs))
        change.add_loss(fmt::format("writes the records of {} twice if the connections {} and {} name the same place",
                                    route.from, theirs.connection, route.connection));
}

void add_origins(const JobFlow& job, std::set<std::string>& origins) {
  for (const Route& route : job.routes)
    if (route.connection.empty() && origins.contains(route.to))
      origins.insert(job.query ? route.from : job.copied_table);
}

// The topic, and the topics and tables from which these jobs derive its records.
std::set<std::string> origins_of(const std::string& topic, const JobFlows& jobs) {
  std::set<std::string> origins{topic};
  for (std::size_t known = 0; std::exchange(known, origins.size()) != origins.size();)
    for (const JobFlow& job : jobs) add_origins(job, origins);
  return origins;
}

bool writes_topic(const JobFlow& job, const std::string& topic) {
  return !job.routes.empty() && job.routes.front().connection.empty() && job.routes.front().to == topic;
}

// Whether a query writes the new topic, and begins where the records of the old one end.
bool continues_topic(const JobHistory& history, const std::string& old_topic, const std::string& topic) {
  return std::ranges::any_of(history.after, [&](const JobFlow& job) {
    if (!job.query || !writes_topic(job, topic)) return false;
    const JobFlow* const old = find_flow(history.past, job.title);
    return old == nullptr ? job.query->start_latest || job.query->start != streams::no_time
                          : writes_topic(*old, old_topic);
  });
}

// As when a query gets a new name and a new topic, and its sink follows it.
bool replaces_route(const JobHistory& history, const JobFlow& old, const Route& theirs, const Route& route) {
  if (theirs.connection != route.connection || theirs.from == route.from ||
      (theirs.to != route.to && !history.webhooks.contains(route.connection)) ||
      has_route(find_flow(history.after, old.title), theirs) || continues_topic(history, theirs.from, route.from))
    return false;
  const std::set<std::string> origins = origins_of(route.from, history.after);
  return std::ranges::any_of(origins_of(theirs.from, history.past),
                             [&](const std::string& origin) { return origins.contains(origin); });
}

void warn_of_same_origin(const JobHistory& history, const Route& route, Change& change) {
  for (const JobFlow& old : history.past)
    for (const Route& theirs : old.routes)
      if (replaces_route(history, old, theirs, route))
        return change.add_loss(fmt::format(
            "can write the same events twice, since {} is derived from what the {} has written to the same place from "
            "{}; choose a new `table` or connection, or a later `start` for a new query",
            route.from, old.title, theirs.from));
}

void warn_of_circle(const JobHistory& history, const Route& route, Change& change) {
  const std::set<std::string> origins = origins_of(route.from, history.after);
  for (const JobFlow& source : history.after)
    if (source.read_table == std::pair(route.connection, route.to) && origins.contains(source.copied_table))
      change.add_loss(fmt::format(
          "writes the rows of the table {} back into it, where the {} reads them again; choose a new `table`", route.to,
          source.title));
}

void add_effects_of_sink_route(const JobHistory& history, const JobFlow& job, const Route& route, Change& change) {
  warn_of_other_connection(history, job, route, change);
  warn_of_same_origin(history, route, change);
  warn_of_circle(history, route, change);
  const auto has_read_it = [&](const JobFlow& old) {
    return old.title == job.title && std::ranges::any_of(old.routes, [&](const Route& theirs) {
             return theirs.from == route.from && theirs.connection == route.connection && theirs.to != route.to;
           });
  };
  if (std::ranges::any_of(history.past, has_read_it))
    change.details.push_back(fmt::format("it continues at its offsets, so the table {} gets only later records of {}",
                                         route.to, route.from));
}

void add_effects_of_new_routes(const Planning& planning, const JobHistory& history, const JobFlow& job, Plan& plan) {
  Change* const change = change_of_job(plan, job.title);
  if (change == nullptr) return;
  for (const Route& route : job.routes) {
    if (has_route(find_flow(history.before, job.title), route)) continue;
    check_route_is_free(planning, history, job, route, plan);
    if (!route.connection.empty()) add_effects_of_sink_route(history, job, route, *change);
  }
}

// A source makes its topic equal to its table.
Status add_deletions_of_source(const Planning& planning, const JobHistory& history, const JobFlow& source, Plan& plan) {
  Change* const change = change_of_job(plan, source.title);
  const JobFlow* const old = find_flow(history.past, source.title);
  if (change == nullptr || (old == nullptr && change->mark != '+')) return Ok{};
  if (old != nullptr && old->copied_table == source.copied_table && old->routes == source.routes) return Ok{};
  const std::string& topic = source.routes.front().to;
  const auto has_rows = TAKE(has_record_since(planning.installation.cluster, topic, 0));
  if (has_rows) change->add_loss(fmt::format("deletes the keys of the topic {} that its table lacks", topic));
  return Ok{};
}

void add_effect_on_slot(const JobFlow& old, const JobFlow* now, Change& change) {
  if (old.slot_connection.empty()) return;
  if (now == nullptr || now->slot_connection.empty())
    change.add_loss("drops its replication slot, so the table's changes from now on cannot be fetched later");
  else if (now->slot_connection != old.slot_connection)
    change.add_loss(
        fmt::format("abandons its replication slot, unless the connection {} names the same database; drop "
                    "it there, or PostgreSQL keeps its WAL",
                    old.slot_connection));
}

bool is_written(const Folder& folder, const std::string& topic) {
  const auto matches = [&](const std::string& pattern) { return matches_pattern(pattern, topic); };
  return folder.jobs.creates(topic) || std::ranges::any_of(folder.logins, [&](const auto& entry) {
           return std::ranges::any_of(entry.second.grant.outputs, matches);
         });
}

// Those that still read a topic which this job wrote, and which nothing in the folder writes.
std::vector<std::string> starved_by(const Folder& folder, const JobHistory& history, const JobFlow& old) {
  std::vector<std::string> readers;
  if (old.routes.empty() || !old.routes.front().connection.empty()) return readers;
  const std::string& topic = old.routes.front().to;
  if (is_written(folder, topic)) return readers;
  for (const JobFlow& job : history.after)
    if (std::ranges::contains(job.reads, topic)) readers.push_back("the " + job.title);
  for (const auto& [name, login] : folder.logins)
    if (std::ranges::contains(login.grant.topics, topic)) readers.push_back("the login " + name);
  if (folder.definition.lake.contains(topic)) readers.emplace_back("the lake");
  return readers;
}

void add_effects_of_ending(const Folder& folder, const JobHistory& history, const JobFlow& old, Plan& plan) {
  Change* const change = change_of_job(plan, old.title);
  if (change == nullptr) return;
  add_effect_on_slot(old, find_flow(history.after, old.title), *change);
  if (const std::vector<std::string> readers = starved_by(folder, history, old); !readers.empty())
    change->add_loss(fmt::format("leaves {} without new records, since nothing else in the folder writes the topic {}",
                                 some_of(readers), old.routes.front().to));
}

bool fails_everywhere(const Workers& workers, const std::string& query) {
  bool fails = false;
  for (const Worker& worker : workers.reachable) {
    const auto job = std::ranges::find(worker.queries, query, &Job::name);
    if (job == worker.queries.end()) continue;
    if (!job->has_problem() || pipeline::awaits_input(*job) || pipeline::is_starting(*job)) return false;
    fails = true;
  }
  return fails;
}

// Only a worker knows what a connection names.
std::set<std::string> webhooks_of(const Jobs& jobs, const Workers& workers) {
  std::set<std::string> connections;
  for (const Worker& worker : workers.reachable) {
    const auto running = jobs_by_title(worker);
    for (const pipeline::ConnectorText& connector : jobs.connectors)
      if (const auto job = running.find(connector.title());
          connector.kind == "sink" && job != running.end() && job->second->output.starts_with("http"))
        connections.insert(connector.connection);
  }
  return connections;
}

void remember_former_jobs(const Cluster& cluster, const JobHistory& history, Plan& plan) {
  constexpr std::size_t former_bytes_max = 30'000;  // They must fit beside the largest folder.
  std::vector<pipeline::JobFile>& files = plan.definition.memory.former_jobs;
  std::size_t bytes = 0;
  for (const JobFlow& old : history.past) {
    const auto has_ended = [&, now = find_flow(history.after, old.title)](const Route& route) {
      return !has_route(now, route) && cluster.topic(route.topic());
    };
    if (std::ranges::none_of(old.routes, has_ended) || std::ranges::contains(files, old.file)) continue;
    if (bytes + old.file.text.size() > former_bytes_max) continue;
    bytes += old.file.text.size();
    files.push_back(old.file);
  }
}

}  // namespace

Change* change_of_job(Plan& plan, const std::string& title) {
  const auto found = std::ranges::find(plan.changes, title, &Change::text);
  return found == plan.changes.end() ? nullptr : &*found;
}

JobHistory history_of(const Jobs& after, const Jobs& before, const pipeline::Memory& memory, const Workers& workers) {
  JobHistory history{flows_of(after), flows_of(before), flows_of(memory.former_jobs), webhooks_of(before, workers)};
  for (JobFlow& job : history.before) job.is_stuck = job.query && fails_everywhere(workers, job.query->name);
  history.past.insert(history.past.begin(), history.before.begin(), history.before.end());
  return history;
}

// Offsets by time also find the markers of transactions. A planner may read no record, and so goes by the offsets.
Result<bool> has_record_since(Cluster& cluster, const std::string& topic, std::int64_t time_ms) {
  if (!cluster.topic(topic)) return false;
  const auto firsts = TAKE(offsets_at(cluster, topic, time_ms > 0 ? time_ms : at_start));
  const auto ends = TAKE(offsets_at(cluster, topic, at_end));
  Reader reader(cluster);
  bool is_found = false;
  const auto visit = [&](const EventView& record) { return !(is_found = time_ms <= 0 || record.time_ms >= time_ms); };
  for (std::size_t i = 0; i < std::min(firsts.size(), ends.size()); ++i)
    for (Range range{PartitionIndex{static_cast<std::int32_t>(i)}, firsts[i], ends[i]}; range.size() > 0;)
      if (!reader.read_retrying(topic, range, visit) || is_found) return true;
  return false;
}

Status add_job_effects(const Planning& planning, const JobHistory& history, Plan& plan) {
  for (const JobFlow& job : history.after) {
    add_effects_of_new_routes(planning, history, job, plan);
    if (!job.copied_table.empty()) TRY(add_deletions_of_source(planning, history, job, plan));
  }
  for (const JobFlow& old : history.before) add_effects_of_ending(planning.folder, history, old, plan);
  check_inputs_of_edits(planning, history, plan);
  remember_former_jobs(planning.installation.cluster, history, plan);
  return Ok{};
}

}  // namespace edgelog::ops::applying
