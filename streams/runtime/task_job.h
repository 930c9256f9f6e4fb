#pragma once
// A task on its own thread, restarted whenever it fails.
#include <atomic>

#include "common/http/admin.h"
#include "common/worker/job.h"

#include "streams/kafka/assignment.h"
#include "streams/runtime/task.h"

namespace edgelog::streams {

// After this long without a heartbeat, the group gives an instance's tasks to another one. It is Kafka's minimum.
inline constexpr Duration session_timeout = seconds(6);

class TaskJob {
 public:
  // Starts at once. `confirmed`: the group's assignment is current.
  TaskJob(Assignment task, Totals& totals, const std::atomic<bool>& confirmed, http::Readiness& readiness);

  void ask_to_stop() { job_.ask_to_stop(); }
  void stop();

  // Any thread.
  const std::string& name() const { return job_.name(); }
  worker::JobStatus status() const { return job_.status(); }
  Progress progress() const { return shown_.load(); }

 private:
  Status run(const std::atomic<bool>& stop);
  Status wait_for_tables(const std::atomic<bool>& stop);
  Status run_once(const std::atomic<bool>& stop, bool& worked);

  const Assignment task_;
  Totals& totals_;
  const std::atomic<bool>& confirmed_;
  http::Readiness& readiness_;
  Backlog backlog_;
  Progress progress_;
  http::Shared<Progress> shown_;
  worker::Job job_;
};

}  // namespace edgelog::streams
