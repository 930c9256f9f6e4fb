#pragma once
// The console's thread that takes a snapshot every few seconds. Lists are answered from the latest one, so they never
// wait for a broker. Any thread.
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "common/http/admin.h"
#include "ops/kafka/survey.h"
#include "ops/model/timeline.h"

namespace edgelog::ops {

struct WatchOptions {
  ClusterOptions cluster;
  std::vector<Address> workers;
  Duration refresh = seconds(5);
};

class Watcher {
 public:
  explicit Watcher(WatchOptions options);
  ~Watcher();

  const WatchOptions& options() const { return options_; }
  const http::Readiness& readiness() const { return readiness_; }
  // While the log does not answer: the last figures, with `log_error`.
  std::shared_ptr<const Snapshot> snapshot() const;
  // When the newest figures had been read. Ask after snapshot(), so that they are no newer than that.
  Instant read_at() const;
  Timeline throughput() const;                   // events per second, backlog at the sites
  Timeline lag(const std::string& group) const;  // in events, in milliseconds
  // Takes the next snapshot as soon as `edgelog watch` may have acted on a change.
  void refresh_soon() const;

 private:
  void run();
  Snapshot next_snapshot(Survey& survey);
  void record_history(Snapshot& snapshot);

  const WatchOptions options_;
  http::Readiness readiness_;
  mutable std::mutex mutex_;
  mutable std::condition_variable woken_;
  mutable bool hurried_ = false;
  std::atomic<bool> stopping_{false};
  std::shared_ptr<const Snapshot> snapshot_ = std::make_shared<Snapshot>();
  Instant read_at_ = never;
  Timeline throughput_;
  std::map<std::string, Timeline> lags_;
  std::thread thread_;
};

}  // namespace edgelog::ops
