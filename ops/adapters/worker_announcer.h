#pragma once
// Announces a worker and its jobs in edgelog.workers, from a thread of its own. A failure is logged once, and affects
// neither the jobs nor the worker's readiness. For the main thread.
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/worker/job.h"
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

struct AnnounceOptions {
  std::string program;  // connect or streams
  std::string name;     // from --announce. Without one, the worker goes by host and port, and raises no alert.
  std::uint16_t admin_port = 0;
  std::vector<std::string> brokers;
  std::vector<std::pair<std::string, std::string>> properties;  // of the [kafka] table
};

inline constexpr const char* announce_meaning =
    "this worker's name, unlike that of any other machine; with one, its faults and its silence raise alerts";
inline constexpr const char* announce_reason = "a trial raises no alert";
// For the value of --announce. An empty one is right too.
Status check_announced_name(const std::string& name);

// How the worker's own threads reach the log.
Result<ClusterOptions> worker_login(const AnnounceOptions& options);

class WorkerAnnouncer {
 public:
  explicit WorkerAnnouncer(AnnounceOptions options);

  // PROGRAM/NAME. The worker's /status must have it as `worker`, so that one that is also listed counts once.
  const std::string& name() const { return name_; }
  // `status` returns the worker's /status. The announcer's thread calls it until stop() has succeeded.
  void start(std::function<std::string()> status);
  // Begins to announce that the worker has stopped, unless it `returns` at once with other jobs.
  void ask_to_stop(bool returns) {
    returns_ = returns;
    job_.ask_to_stop();
  }
  // False if a broker still blocks the thread after a few seconds; see worker::stop_all().
  [[nodiscard]] bool stop() { return worker::stop_all({&job_}, seconds(3)); }

 private:
  Status run(const std::atomic<bool>& stop);
  Status announce_until_stopped(const std::atomic<bool>& stop);
  void report_failure(const Error& error);

  const AnnounceOptions options_;
  const std::string name_;
  std::function<std::string()> status_;
  std::atomic<bool> returns_{false};
  std::optional<Code> failure_;  // of the announcer's thread
  http::Readiness unseen_readiness_;
  worker::Job job_;  // As a job, it stays silent while a restore is being rehearsed.
};

}  // namespace edgelog::ops
