#include "ops/model/workers.h"

#include <fmt/core.h>

#include "ops/model/format.h"

namespace edgelog::ops {
namespace {

void append_jobs(Snapshot& snapshot, const Worker& worker) {
  snapshot.connectors.insert(snapshot.connectors.end(), worker.connectors.begin(), worker.connectors.end());
  snapshot.queries.insert(snapshot.queries.end(), worker.queries.begin(), worker.queries.end());
}

// Returns the name that the worker gives itself, or nothing if it does not answer.
std::optional<std::string> add_listed(Snapshot& snapshot, const ListedWorker& listed) {
  json::Reader reader;
  const Object status = Object::parse(reader, listed.status ? std::string_view(*listed.status) : "");
  if (!status.has("connectors") && !status.has("queries")) {
    snapshot.silent_workers.push_back(
        fmt::format("{} ({})", listed.address, listed.status ? "lists no jobs" : listed.status.error().what));
    return std::nullopt;
  }
  const Worker worker = parse_worker(reader, status, listed.address);
  append_jobs(snapshot, worker);
  return worker.name;
}

// In Compose, a list has the service's name, which is also the one that the worker announces.
bool is_at_address(const Worker& worker, const ListedWorker& listed) {
  return worker.port == listed.port && (worker.host == listed.host || worker.name.ends_with("/" + listed.host));
}

// Returns the names of the announced workers for which the list has spoken.
std::set<std::string> add_all_listed(Snapshot& snapshot, const std::vector<ListedWorker>& all) {
  std::set<std::string> known;
  for (const ListedWorker& listed : all) {
    const std::optional<std::string> name = add_listed(snapshot, listed);
    for (Worker& worker : snapshot.workers) {
      if (worker.has_twin) continue;  // The answer is that of only one of them.
      if (name.value_or("").empty() ? !is_at_address(worker, listed) : worker.name != *name) continue;
      known.insert(worker.name);
      worker.watched = true;
      worker.state = name ? WorkerState::running : WorkerState::silent;
    }
  }
  return known;
}

bool has_watched_twins(const std::vector<Job>& jobs, const std::vector<Job>& live) {
  return std::ranges::all_of(jobs, [&](const Job& job) {
    return std::ranges::any_of(
        live, [&](const Job& other) { return other.watched && other.name == job.name && other.kind == job.kind; });
  });
}

// A connector runs on the servers that have its connection. It is a fault only if none has.
void drop_connectors_that_run_elsewhere(std::vector<Job>& connectors) {
  const auto lacks_connection = [](const Job& job) { return job.reason.starts_with(no_connection_reason); };
  std::set<std::pair<std::string, std::string>> connected;
  for (const Job& job : connectors)
    if (job.watched && !lacks_connection(job)) connected.emplace(job.kind, job.name);
  std::erase_if(connectors,
                [&](const Job& job) { return lacks_connection(job) && connected.contains({job.kind, job.name}); });
}

// The group also tells of workers that are too old to announce themselves, or may not.
bool has_lake_worker(const Snapshot& snapshot, const std::string& lake) {
  const Group* group = find_named(snapshot.groups, "connect-" + lake + ".lake");
  if (group != nullptr && group->state != "empty") return true;
  return std::ranges::any_of(snapshot.connectors,
                             [&](const Job& job) { return job.kind == "lake" && job.name == lake; });
}

void add_abandoned_lakes(Snapshot& snapshot) {
  if (snapshot.unreadable.size() > snapshot.unreadable_losses) return;  // Its group may be in the missing part.
  for (const auto& [lake, topics] : snapshot.offered_lakes) {
    if (has_lake_worker(snapshot, lake)) continue;
    Job job{lake, "", "lake", "stopped"};
    job.reason = fmt::format(
        "the lake {0} is offered to readers, but no worker writes it; start edgelog-connect with [lake.{0}], or if "
        "you have removed that lake, run `edgelog topic delete edgelog.connect.lakes`",
        lake);
    job.inputs = {joined(topics)};
    job.topics = topics;
    snapshot.connectors.push_back(std::move(job));
  }
}

}  // namespace

void add_jobs(Snapshot& snapshot, const std::vector<ListedWorker>& listed) {
  const std::set<std::string> known = add_all_listed(snapshot, listed);
  for (const Worker& worker : snapshot.workers)
    if (worker.state == WorkerState::running && !known.contains(worker.name)) append_jobs(snapshot, worker);
  drop_connectors_that_run_elsewhere(snapshot.connectors);
  for (Worker& worker : snapshot.workers) {
    if (worker.state != WorkerState::silent) continue;
    if (has_watched_twins(worker.connectors, snapshot.connectors) &&
        has_watched_twins(worker.queries, snapshot.queries))
      worker.state = WorkerState::replaced;
    else if (worker.watched && !known.contains(worker.name))
      snapshot.silent_workers.push_back(fmt::format("{} ({})", worker.name, silence_text(worker, snapshot.at_ms)));
  }
  add_abandoned_lakes(snapshot);
}

std::string silence_text(const Worker& worker, std::int64_t now_ms) {
  if (worker.stopped) return "it has stopped";
  return fmt::format("last heard {} ago", duration_text(std::max<std::int64_t>(0, now_ms - worker.heard_ms)));
}

std::vector<std::string> job_names(const Worker& worker) {
  std::vector<std::string> names;
  for (const auto* jobs : {&worker.connectors, &worker.queries})
    for (const Job& job : *jobs) names.push_back(job.name);
  return names;
}

void describe(Document& out, const Worker& worker) {
  out.put("name", worker.name);
  out.put("state", worker.state_name());
  out.put("watched", worker.watched);
  out.put("host", worker.host);
  out.put("heard_ms", worker.heard_ms);
  out.put_texts("jobs", job_names(worker));
}

}  // namespace edgelog::ops
