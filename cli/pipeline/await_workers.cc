// Decides from the workers' announcements whether a version runs.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "cli/pipeline/apply.h"
#include "common/io/loop.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"
#include "ops/pipeline/readiness.h"

namespace edgelog::ops::applying {
namespace {

// A job needs a moment to meet its first fault, and a fault during a rebalance passes.
constexpr Duration healthy_for = seconds(3), failing_for = seconds(20);

struct Progress {
  std::vector<std::string> pending, faults;
  std::set<std::string> awaiting;  // the jobs that wait for input
  bool has_other_version = false;  // at some worker

  // Empty once all is well.
  const std::vector<std::string>& reasons() const { return faults.empty() ? pending : faults; }
};

// A sink needs seconds to find the topic that a new query has created, and only then contacts its database.
bool has_input_now(const Cluster& cluster, const Job& job) {
  for (const std::string_view before : {"topic not available: ", "topic "}) {
    const std::size_t at = job.reason.find(before);
    if (at == std::string::npos) continue;
    const std::string rest = job.reason.substr(at + before.size());
    return static_cast<bool>(cluster.topic(rest.substr(0, rest.find_first_of(": "))));
  }
  return false;
}

void examine_job(const Cluster& cluster, const std::string& title, const Job& job, std::set<std::string>& idle,
                 Progress& progress) {
  if (pipeline::is_working(job)) idle.erase(title);
  if (pipeline::awaits_input(job) && !has_input_now(cluster, job))
    progress.awaiting.insert(title);
  else if (pipeline::awaits_input(job) || pipeline::is_starting(job))
    progress.pending.push_back(fmt::format("the {} is starting at {}", title, job.worker));
  else if (job.has_problem() && !job.reason.starts_with(no_connection_reason))
    progress.faults.push_back(fmt::format("{} at {}: {}", title, job.worker, job.reason));
}

Progress progress_of(const Cluster& cluster, const Workers& workers, const Jobs& jobs, const std::string& digest) {
  Progress progress;
  std::set<std::string> idle;
  for (const auto& [name, query] : jobs.queries) idle.insert("query " + name);
  for (const pipeline::ConnectorText& connector : jobs.connectors) idle.insert(connector.title());
  for (const Worker& worker : workers.reachable) {
    progress.has_other_version |= worker.pipeline->digest != digest;
    if (worker.pipeline->digest == digest)
      for (const auto& [title, job] : jobs_by_title(worker)) examine_job(cluster, title, *job, idle, progress);
    else if (worker.pipeline->problem.empty())
      progress.pending.push_back(worker.name + " has not taken this version");
    else
      progress.faults.push_back(fmt::format("{}: {}", worker.name, worker.pipeline->problem));
  }
  for (const std::string& title : idle) progress.pending.push_back("no worker runs the " + title);
  return progress;
}

std::vector<std::string> closing_sentences(const Workers& workers, const Progress& progress,
                                           const std::string& digest) {
  std::vector<std::string> sentences, absent;
  if (!progress.awaiting.empty())
    sentences.push_back(fmt::format("Waiting for a first event: {}.", fmt::join(progress.awaiting, ", ")));
  absent.reserve(workers.absent.size());
  for (const Worker& worker : workers.absent) absent.push_back(worker.name);
  if (!absent.empty())
    sentences.push_back(fmt::format("Absent: {}. They take this version when they return.", joined(absent)));
  sentences.push_back(fmt::format("Version {} runs at {}.", digest, plural(std::ssize(workers.reachable), "worker")));
  return sentences;
}

Error not_running(const Progress& progress) {
  for (const std::string& reason : progress.reasons()) tell("! " + reason);
  return {Code::io,
          "the definition is stored, but does not run everywhere; correct the cause above and repeat this command, or "
          "apply the previous version"};
}

}  // namespace

Result<std::vector<std::string>> await_workers(const Planning& planning, const Plan& plan, Duration timeout) {
  Cluster& cluster = planning.installation.cluster;
  const std::string digest = plan.definition.digest();
  const Instant began = io::boottime_now();
  Instant last_unwell = began, last_faultless = began, next_line = began + seconds(15);
  for (;; cluster.pause(milliseconds(500))) {
    TRY(cluster.retrying([&] { return cluster.refresh(); }));
    const auto workers = TAKE(read_workers(cluster));
    const Progress progress = progress_of(cluster, workers, planning.folder.jobs, digest);
    if (progress.has_other_version) TRY(check_not_overtaken(planning.installation, plan.definition.serial, digest));
    const Instant now = io::boottime_now();
    if (progress.faults.empty()) last_faultless = now;
    if (progress.reasons().empty() && now - last_unwell >= healthy_for)
      return closing_sentences(workers, progress, digest);
    if (progress.reasons().empty()) continue;
    last_unwell = now;
    if (now - last_faultless >= failing_for || now - began >= timeout) return not_running(progress);
    if (now < next_line) continue;
    tell(printable("Waiting: " + progress.reasons().front()));
    next_line = now + seconds(15);
  }
}

}  // namespace edgelog::ops::applying
