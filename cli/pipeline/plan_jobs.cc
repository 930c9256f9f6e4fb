// Plans the queries and connectors, which reach the workers as one definition.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cli/pipeline/job_effects.h"
#include "cli/pipeline/table_lines.h"
#include "ops/model/format.h"

namespace edgelog::ops::applying {
namespace {

using JobTexts = std::map<std::string, std::string>;  // by title; equal for jobs that differ only in their layout

JobTexts texts_of(const Jobs& jobs, const pipeline::Files& files, bool with_connections) {
  JobTexts texts;
  for (const auto& [name, query] : jobs.queries) {
    std::string& lines = texts["query " + name] = query.text;
    for (const streams::TableSpec& table : query.tables)
      if (const auto rows = files.find(table.file); rows != files.end()) lines += lines_of_table(table, rows->second);
  }
  for (const pipeline::ConnectorText& connector : jobs.connectors)
    texts[connector.title()] =
        connector.settings + (with_connections ? fmt::format("connection = '{}'\n", connector.connection) : "");
  return texts;
}

void compare_jobs(JobTexts before, const JobTexts& after, Plan& plan) {
  for (const auto& [title, lines] : after) {
    const auto old = before.extract(title);
    if (old && old.mapped() == lines) continue;
    plan.changes.push_back({.mark = old ? '~' : '+',
                            .text = title,
                            .stage = Stage::definition,
                            .details = old ? changed_lines(old.mapped(), lines) : std::vector<std::string>()});
  }
  for (const auto& [title, lines] : before)
    plan.changes.push_back({.mark = '-',
                            .text = title,
                            .stage = Stage::definition,
                            .loss = "stops it; its topics, tables and offsets stay"});
}

// The first apply ends the jobs that the workers have from their own files.
void check_none_is_forgotten(const std::vector<Worker>& workers, const JobTexts& wanted, Plan& plan) {
  for (const Worker& worker : workers)
    for (const auto& [title, job] : jobs_by_title(worker))
      if (worker.pipeline->digest.empty() && !wanted.contains(title))
        plan.obstacles.push_back(
            fmt::format("{} has the {}, which the folder lacks; add it, as `edgelog pull` does on that server, or "
                        "remove it there first",
                        worker.name, title));
}

void check_no_rivals(const Workers& workers, const JobTexts& wanted, Plan& plan) {
  for (const Worker& worker : workers.others)
    for (const auto& [title, job] : jobs_by_title(worker))
      if (wanted.contains(title))
        plan.obstacles.push_back(
            fmt::format("{} has its own {}, and does not follow the pipeline; upgrade that server and run `edgelog "
                        "setup` there, or stop that worker",
                        worker.name, title));
  for (const Worker& worker : workers.reachable)
    if (worker.has_twin)
      plan.obstacles.push_back(
          fmt::format("two workers have the name {}; `edgelog status` has the remedy", worker.name));
}

void check_connection(const Workers& workers, const std::string& connection, Plan& plan) {
  std::vector<std::string> having, lacking;
  for (const Worker& worker : workers.reachable)
    if (worker.name.starts_with("connect/"))
      (std::ranges::count(worker.pipeline->connections, connection) > 0 ? having : lacking).push_back(worker.name);
  if (having.empty())
    plan.obstacles.push_back(
        fmt::format("no running edgelog-connect has the connection {0}; give `edgelog apply` the flag "
                    "--connection {0}=URL, or write {1}",
                    connection, pipeline::connection_path(pipeline::connections_folder, connection)));
  else if (!lacking.empty())
    plan.notes.push_back(fmt::format("The connection {} is missing at {}, which cannot take its connectors over.",
                                     connection, joined(lacking)));
}

void check_workers_suffice(const Workers& workers, const Jobs& jobs, Plan& plan) {
  const std::size_t known = plan.obstacles.size();
  const auto runs_queries = [](const Worker& worker) { return worker.name.starts_with("streams/"); };
  if (!jobs.queries.empty() && std::ranges::none_of(workers.reachable, runs_queries))
    plan.obstacles.emplace_back(
        "no edgelog-streams follows the pipeline; install that package, and run `sudo edgelog setup HOST`");
  std::set<std::string> connections;
  for (const pipeline::ConnectorText& connector : jobs.connectors) connections.insert(connector.connection);
  for (const std::string& connection : connections) check_connection(workers, connection, plan);
  plan.may_pass = plan.may_pass || plan.obstacles.size() > known;
}

void compare_workers(const Workers& workers, const AppliedDefinition& applied, Plan& plan) {
  const std::string digest = applied.newest ? applied.newest->digest() : "";
  std::vector<std::string> behind;
  for (const Worker& worker : workers.reachable) {
    if (worker.pipeline->digest != digest) behind.push_back(worker.name);
    if (!worker.pipeline->problem.empty())
      plan.notes.push_back(fmt::format("{}: {}.", worker.name, worker.pipeline->problem));
  }
  const bool is_lost = applied.newest && !applied.is_in_log;
  if (is_lost)
    plan.changes.push_back(
        {.text = "definition: the log's is missing, older, damaged or forged", .stage = Stage::definition});
  if (!behind.empty())
    plan.changes.push_back(
        {.text = "definition: some workers run another version", .stage = Stage::definition, .details = behind});
  plan.writes_definition = !applied.newest || is_lost || !behind.empty() || digest != plan.definition.digest() ||
                           applied.newest->topics != plan.definition.topics ||
                           applied.newest->memory != plan.definition.memory;
}

// Jobs that workers announce from a definition which nobody can read any more.
void add_announced(const Workers& workers, JobTexts& before) {
  for (const Worker& worker : workers.reachable)
    for (const auto& [title, job] : jobs_by_title(worker))
      if (!worker.pipeline->digest.empty() && !title.ends_with(".slot")) before.try_emplace(title);
}

// A server's own files count only as far as a worker runs them.
void keep_announced(const Workers& workers, JobTexts& before) {
  std::erase_if(before, [&](const auto& entry) {
    return std::ranges::none_of(workers.reachable,
                                [&](const Worker& worker) { return jobs_by_title(worker).contains(entry.first); });
  });
}

// Of a server's own files, only those that run. Their addresses become whichever connections the folder names.
void keep_running_jobs(const JobTexts& running, const Jobs& wanted, Jobs& own) {
  std::erase_if(own.queries, [&](const auto& entry) { return !running.contains("query " + entry.first); });
  std::erase_if(own.connectors, [&](const auto& connector) { return !running.contains(connector.title()); });
  for (pipeline::ConnectorText& connector : own.connectors)
    for (const pipeline::ConnectorText& same : wanted.connectors)
      if (same.title() == connector.title()) connector.connection = same.connection;
}

// A worker goes by the agents' labels, so a closed site does not count.
LabelsBySite labels_of_served(const std::vector<Building>& buildings) {
  LabelsBySite sites;
  for (const Building& building : buildings)
    if (building.labels && !building.agent_names(false).empty()) sites[building.name] = *building.labels;
  return sites;
}

}  // namespace

Status plan_jobs(const Planning& planning, const AppliedDefinition& applied, const std::vector<Building>& buildings,
                 Plan& plan) {
  const Folder& folder = planning.folder;
  const auto workers = TAKE(read_workers(planning.installation.cluster));
  const bool was_applied = applied.newest.has_value();
  pipeline::Files files = was_applied ? applied.newest->files : pipeline::Files();
  if (!was_applied)  // Elsewhere, or without sudo, every job counts as new.
    if (auto own = read_own_jobs(planning.installation.root)) files = std::move(own->files);
  const auto read = read_jobs(files);
  Jobs jobs = read ? *read : Jobs{};
  JobTexts before = texts_of(jobs, files, was_applied);
  if (!was_applied) {
    keep_announced(workers, before);
    keep_running_jobs(before, folder.jobs, jobs);
  }
  if (!was_applied || !read) add_announced(workers, before);
  const JobTexts after = texts_of(folder.jobs, folder.definition.files, was_applied);
  compare_jobs(std::move(before), after, plan);
  const JobHistory history =
      history_of(folder.jobs, jobs, was_applied ? applied.newest->memory : pipeline::Memory(), workers);
  TRY(check_queries(planning, history, labels_of_served(buildings), plan));
  TRY(check_topics_of_queries(planning, applied.newest.value_or(pipeline::Definition{}), plan));
  note_past_results(planning, history, files, plan);
  TRY(add_job_effects(planning, history, plan));
  for (const auto* some : {&workers.reachable, &workers.absent})
    if (!was_applied) check_none_is_forgotten(*some, after, plan);
  check_no_rivals(workers, after, plan);
  check_workers_suffice(workers, folder.jobs, plan);
  compare_workers(workers, applied, plan);
  return Ok{};
}

}  // namespace edgelog::ops::applying
