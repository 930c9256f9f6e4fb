#include "common/worker/job.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/worker/backoff.h"
#include "common/worker/pause.h"
#include "common/worker/wait.h"

namespace edgelog::worker {

Job::Job(std::string kind, std::string name, Run run, http::Readiness& readiness, Gauge* waiting)
    : kind_(std::move(kind)), name_(std::move(name)), run_(std::move(run)), readiness_(readiness), waiting_(waiting) {}

Job::~Job() {
  ask_to_stop();
  join();
}

void Job::set_state(const std::string& state, const std::string& reason) {
  spoke_ = true;
  if (state == last_.state && reason == last_.reason) return;
  const bool changed = state != last_.state;
  last_ = {state, reason, changed ? io::wall_now() : last_.since};
  status_.store(last_);
  if (changed) LOG(info, "{}: {}{}{}", name_, state, reason.empty() ? "" : ": ", reason);
  if (state == "waiting" || state == "stopped")
    readiness_.set(kind_ + " " + name_, reason);
  else
    readiness_.clear(kind_ + " " + name_);
}

JobStatus Job::status() const {
  JobStatus now = status_.load();
  if (silent_ && !spoke_)
    return {"waiting", "a server does not answer, or a lock is held" + (now.reason.empty() ? "" : ": " + now.reason),
            now.since};
  return now;
}

void Job::watch(Duration limit) {
  const Instant now = io::boottime_now();
  if (spoke_.exchange(false) || heard_ == never) heard_ = now;
  const std::string state = status_.load().state, subject = kind_ + " " + name_ + " is blocked";
  const bool has_problem = state == "waiting" || state == "stopped";
  silent_ = !has_problem && now - heard_ > limit;
  silent_ ? readiness_.set(subject, status().reason) : readiness_.clear(subject);
  if (!has_problem || well_ == never) well_ = heard_;
  if (waiting_ != nullptr && (has_problem || silent_))
    waiting_->set(std::max(waiting_->value(), to_millis(now - well_) / 1000));
}

void Job::start() {
  thread_ = std::thread([this] { work(); });
}

void Job::work() {
  while (!stop_ && is_paused()) {
    set_state("waiting", std::string(pause_reason));
    wait_for(milliseconds(500), stop_);
  }
  if (last_.reason == pause_reason) set_state("starting", "");
  Backoff backoff;
  Instant failed = io::boottime_now();
  while (!stop_) {
    const Instant begin = io::boottime_now();
    const auto status = run_(*this, stop_);
    if (stop_) break;
    if (io::boottime_now() - begin > seconds(60)) backoff.succeeded();
    const Duration wait = backoff.next();
    const std::string reason = status ? "it ended by itself" : status.error().what;
    LOG(warning, "{}: {}; starting again in {} s", name_, reason, wait.value() / seconds(1).value());
    set_state("waiting", reason);
    if (waiting_ != nullptr && waiting_->value() == 0) failed = io::boottime_now();
    wait_for(wait, stop_);
    if (waiting_ != nullptr) waiting_->set((io::boottime_now() - failed).value() / seconds(1).value());
  }
  ended_ = true;
}

void Job::join() {
  if (thread_.joinable()) thread_.join();
}

bool stop_all(const std::vector<Job*>& jobs, Duration limit) {
  for (Job* job : jobs) job->ask_to_stop();
  const Instant end = io::boottime_now() + limit;
  const std::atomic<bool> uninterrupted{false};
  bool all = true;
  for (Job* job : jobs) {
    while (!job->ended() && io::boottime_now() < end) wait_for(milliseconds(10), uninterrupted);
    if (job->ended()) {
      job->join();
      continue;
    }
    LOG(warning, "{}: still waiting for a server after {} ms; exiting without it", job->name(), to_millis(limit));
    all = false;
  }
  return all;
}

}  // namespace edgelog::worker
