#pragma once
// A supervised job, such as a connector or a query. It has its own thread and is restarted whenever it fails, so one
// job cannot stop another.
#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "common/base/metrics.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "common/http/admin.h"

namespace edgelog::worker {

struct JobStatus {
  std::string state = "starting", reason;
  WallMillis since{};
};

class Job {
 public:
  // `run` returns when `stop` is set, or with the reason why it cannot go on; it is called again then, with growing
  // pauses.
  using Run = std::function<Status(Job& job, const std::atomic<bool>& stop)>;
  // `waiting`, if given, counts the seconds since `run` began to fail; `run` sets it to 0 when it works.
  Job(std::string kind, std::string name, Run run, http::Readiness& readiness, Gauge* waiting = nullptr);
  ~Job();  // stops and joins

  void start();
  void ask_to_stop() { stop_ = true; }
  bool ended() const { return ended_ || !thread_.joinable(); }
  void join();

  // On the job's thread: "running", "standby", "waiting" or "stopped". The last two make the process unready.
  void set_state(const std::string& state, const std::string& reason);

  const std::string& kind() const { return kind_; }
  const std::string& name() const { return name_; }
  JobStatus status() const;

  // For a job that calls set_state() on every turn; call it about once a second from one other thread. A job that is
  // silent for `limit` is blocked, and counts as waiting.
  void watch(Duration limit);

 private:
  void work();

  std::string kind_, name_;
  Run run_;
  http::Readiness& readiness_;
  Gauge* waiting_;
  http::Shared<JobStatus> status_;
  JobStatus last_;  // of this job's thread
  std::atomic<bool> stop_{false}, ended_{false};
  std::atomic<bool> spoke_{false}, silent_{false};
  Instant heard_ = never, well_ = never;  // of the watching thread
  std::thread thread_;
};

// Stops the jobs. False if one is still blocked after `limit`, such as by a server that does not answer: then end the
// process with std::_Exit, because destructors would wait for it.
[[nodiscard]] bool stop_all(const std::vector<Job*>& jobs, Duration limit);

}  // namespace edgelog::worker
