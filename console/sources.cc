#include "console/sources.h"

#include <fmt/core.h>

#include "ops/model/format.h"
#include "ops/model/workers.h"

namespace edgelog::ops::console {

void put_sources_down(Document& out, const Snapshot& snapshot) {
  out.put_object("down", [&] {
    if (!snapshot.log_error.empty()) out.put("log", fmt::format("The log does not answer ({}).", snapshot.log_error));
    if (snapshot.watch.stopped(snapshot.at_ms))
      out.put("watcher",
              "The watcher has stopped, so no alarm is raised, and the states and values of devices are old.");
    else if (snapshot.watch.paused)
      out.put("watcher", "Alarms are paused after a restore, so none is raised.");
    if (!snapshot.silent_workers.empty())
      out.put("workers", fmt::format("No status from {}.", joined(snapshot.silent_workers)));
  });
}

std::vector<Job> known_jobs(const Snapshot& snapshot, std::vector<Job> Snapshot::* running,
                            std::vector<Job> Worker::* announced) {
  std::vector<Job> jobs = snapshot.*running;
  for (const Worker& worker : snapshot.workers) {
    if (worker.state != WorkerState::silent || !worker.watched) continue;
    for (Job job : worker.*announced) {
      const auto is_same = [&](const Job& other) { return other.name == job.name && other.kind == job.kind; };
      if (std::ranges::any_of(jobs, is_same)) continue;
      job.state = "unknown";
      job.reason = fmt::format("no status from its worker {} ({})", worker.name, silence_text(worker, snapshot.at_ms));
      job.since_ms = worker.heard_ms;
      job.lag = unknown;
      job.records_per_s = unknown;
      jobs.push_back(std::move(job));
    }
  }
  return jobs;
}

}  // namespace edgelog::ops::console
