#include "streams/runtime/task_job.h"

#include "common/base/log.h"
#include "common/worker/wait.h"
#include "streams/kafka/first_copies.h"
#include "streams/runtime/defaults.h"

namespace edgelog::streams {

TaskJob::TaskJob(Assignment task, Totals& totals, const std::atomic<bool>& confirmed, http::Readiness& readiness)
    : task_(std::move(task)),
      totals_(totals),
      confirmed_(confirmed),
      readiness_(readiness),
      job_(
          "task", task_.name(), [this](worker::Job&, const std::atomic<bool>& stopping) { return run(stopping); },
          readiness) {
  readiness_.set("task " + name(), "starting");
  job_.start();
}

void TaskJob::stop() {
  job_.ask_to_stop();
  job_.join();
  readiness_.clear("task " + name());
}

// Trouble with the log after a good run, such as a broker's restart, does not count towards the job's backoff.
Status TaskJob::run(const std::atomic<bool>& stop) {
  while (true) {
    // Starting would fence the instance that the group may have chosen meanwhile.
    while (!(confirmed_ && task_.environment.are_links_current()) && !stop) worker::wait_for(milliseconds(100), stop);
    bool worked = false;
    Status status = stop ? Ok{} : run_once(stop, worked);
    if (stop) return Ok{};
    if (status)
      continue;  // with the next pass over a backlog, without rows that were taken back, or with a further zone
    const Error& error = status.error();
    progress_.last_error = error.what;
    shown_.store(progress_);
    const bool fenced = error.code == Code::locked || error.code == Code::closed;
    const bool may_pass = error.code == Code::io || error.code == Code::timeout || error.code == Code::denied;
    if (!fenced && !(worked && may_pass)) return status;
    job_.set_state("waiting", error.what + "; continuing from the last commit");
    worker::wait_for(fenced ? session_timeout : milliseconds(500), stop);
  }
}

Status TaskJob::wait_for_tables(const std::atomic<bool>& stop) {
  FirstCopies copies(task_);
  for (; !stop; worker::wait_for(milliseconds(500), stop)) {
    const auto reason = TAKE(copies.reason_to_wait(stop));
    if (reason.empty()) return Ok{};
    job_.set_state("waiting", reason);
  }
  return Error{Code::closed, "stopped"};
}

Status TaskJob::run_once(const std::atomic<bool>& stop, bool& worked) {
  const auto settled = TAKE(settle_defaults(task_, stop));
  TRY(wait_for_tables(stop));
  progress_.grid = settled.query.grid;
  const Assignment assignment{task_.environment, settled.query, task_.partition, task_.inputs, task_.topic_partitions};
  Task task(assignment, backlog_, totals_, progress_, stop);
  Status status = task.run([&](const std::string& problem) {
    if (progress_.warning.empty()) progress_.warning = settled.warning;
    shown_.store(progress_);
    // After a failure, a mere restart is no reason to look healthy.
    if (!problem.empty())
      job_.set_state("waiting", problem);
    else if (progress_.last_error.empty() || task.has_worked())
      job_.set_state("running", "");
  });
  worked = task.has_worked();
  if (settled.query.sites && settled.query.sites->has_new_zone()) return Ok{};
  return status;
}

}  // namespace edgelog::streams
