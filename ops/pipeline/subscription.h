#pragma once
// Follows edgelog.pipeline for one worker, on a thread of its own, and keeps the last good record in the worker's data
// folder. A missing, damaged or forged record changes nothing (README.md). Any thread.
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/http/admin.h"
#include "common/worker/job.h"
#include "ops/adapters/worker_announcer.h"
#include "ops/kafka/follower.h"
#include "ops/pipeline/definition.h"

namespace edgelog::pipeline {

inline constexpr const char* ca_file_meaning =
    "certificate of the sites' CA; with it, the worker runs what `edgelog apply` has signed, instead of its own files";
inline constexpr const char* ca_file_reason = "only the packaged services follow the pipeline";

struct SubscriptionOptions {
  ops::AnnounceOptions worker;
  std::string ca_file, data;  // Without that file, the worker is no part of the pipeline.
  // Returns a text that changes with the worker's own jobs, and is empty without any.
  std::function<std::string()> own_jobs;
  std::string own_place;  // where those are defined
};

class Subscription {
 public:
  explicit Subscription(SubscriptionOptions options);

  // Reads the stored record, and waits a few seconds for the log's, so that a worker that returns starts no old job.
  void start();
  // False if a broker still blocks the thread; see worker::stop_all().
  [[nodiscard]] bool stop() { return worker::stop_all({&job_}, seconds(2)); }

  struct State {
    bool follows = false;
    bool is_applied = false;                       // The worker's own jobs are off.
    std::shared_ptr<const Definition> definition;  // null also if the stored record is damaged
    std::string digest, problem;
  };
  State state() const { return shown_.load(); }

 private:
  Status run(const std::atomic<bool>& stop);
  Status look(ops::Cluster& cluster, std::optional<ops::Follower>& follower);
  void read_stored();
  Status take(std::string_view record);
  std::string own_jobs_problem() const;

  const SubscriptionOptions options_;
  // These are of the thread, once it runs.
  State state_;
  std::string stored_, log_problem_;
  std::optional<enrol::Key> authority_;

  http::Shared<State> shown_;
  std::atomic<bool> has_looked_{false};
  http::Readiness unseen_readiness_;
  worker::Job job_;
};

// Adds the member `pipeline` to a worker's /status, if it follows one. `running` is the digest of what it has started.
std::string with_pipeline(std::string status, const Subscription::State& state, const std::string& running,
                          const std::vector<std::string>& connections = {});

}  // namespace edgelog::pipeline
