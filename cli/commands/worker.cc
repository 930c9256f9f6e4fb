#include "cli/commands/worker.h"

#include <fmt/core.h>

#include "ops/kafka/options.h"
#include "ops/model/workers.h"

namespace edgelog::ops::cli {
namespace {

Cells worker_cells(const Worker& worker, std::int64_t now_ms) {
  const bool has_stopped = worker.stopped && worker.state == WorkerState::silent;
  return {worker.name,
          worker.has_twin ? "Shares its name"
          : has_stopped   ? "Stopped"
                          : label(worker.state_name()),
          worker.watched ? "yes" : "no",
          worker.host,
          duration_text(std::max<std::int64_t>(0, now_ms - worker.heard_ms)),
          joined(job_names(worker))};
}

Status worker_list(Call& call) {
  const auto snapshot = TAKE(survey_with_jobs(call, {.time_lag = false}));
  std::vector<Cells> table;
  if (!call.has("json") && !call.has("names"))
    table.push_back({"WORKER", "STATE", "WATCHED", "HOST", "LAST HEARD", "CONNECTORS AND QUERIES"});
  for (const Worker& worker : snapshot.workers) {
    if (call.has("json"))
      TRY(print_json([&](Document& out) { describe(out, worker); }));
    else
      table.push_back(call.has("names") ? Cells{worker.name} : worker_cells(worker, snapshot.at_ms));
  }
  print_table(std::move(table));
  return Ok{};
}

Status worker_forget(Call& call) {
  const std::string& name = call.words[0];
  TRY(call.connect());
  Announcements announcements;
  TRY(Follower(call.cluster(), workers_topic).read_on([&](const EventView& record) {
    announcements.add(record);
    return true;
  }));
  const Worker* worker = announcements.find(name);
  if (worker == nullptr)
    return Error{Code::not_found,
                 fmt::format("no worker has announced itself as \"{}\"; `edgelog worker list` shows all. Remove an "
                             "address from the setting `workers` instead",
                             name)};
  const std::int64_t now_ms = io::wall_now().value();
  if (!worker->stopped && now_ms - worker->heard_ms <= announcement_fresh_ms)
    return Error{
        Code::locked,
        fmt::format("worker {} was {}, and would announce itself again; stop it first, or wait {} if it is dead", name,
                    silence_text(*worker, now_ms), duration_text(announcement_fresh_ms))};
  const std::vector<std::string> jobs = job_names(*worker);
  TRY(call.confirmed(printable(fmt::format("This forgets worker {}. No alert will say that its jobs do not run: {}.",
                                           name, jobs.empty() ? "it had none" : joined(jobs)))));
  TRY(put_worker_record(call.cluster(), name, std::nullopt));
  return call.done("Forgot worker " + name);
}

}  // namespace

// clang-format off
std::vector<Command> worker_commands() {
  return {
    {"worker list", "", "List the workers that run connectors and queries", worker_list,
     {workers_flag, {"names", "", "print only the names"}}, {""}},
    {"worker forget", "WORKER", "Stop watching a worker that you have removed", worker_forget,
     {{"yes", "", "do not ask"}}, {"connect/server-2"}},
  };
}
// clang-format on

Result<Snapshot> survey_with_jobs(Call& call, SurveyParts parts) {
  const auto listed =
      TAKE(call.has("workers") ? parse_addresses("--workers", call.text("workers"))
                               : registered_workers({call.text("brokers"), {}, call.text("kafka-config"), true}));
  parts.groups = parts.workers = true;
  auto snapshot = call.survey(parts);
  if (snapshot) ask_workers(listed, *snapshot);
  return snapshot;
}

void print_jobs(const Snapshot& snapshot) {
  std::int64_t all = 0, failing = 0, unwatched = 0;
  for (const auto* jobs : {&snapshot.connectors, &snapshot.queries})
    for (const Job& job : *jobs) {
      ++all;
      failing += job.has_problem() ? 1 : 0;
      unwatched += job.watched ? 0 : 1;
    }
  if (all == 0) return;
  print_line(fmt::format(
      "Jobs      {} of {} connectors and queries run{}", count_text(all - failing), count_text(all),
      unwatched > 0 ? fmt::format("; no alerts for {} on workers without --announce", count_text(unwatched)) : ""));
}

}  // namespace edgelog::ops::cli
