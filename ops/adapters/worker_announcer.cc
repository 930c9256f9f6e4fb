#include "ops/adapters/worker_announcer.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/io/process.h"
#include "common/worker/wait.h"
#include "ops/adapters/worker_login.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/workers.h"

namespace edgelog::ops {
namespace {

std::string announced_name(const AnnounceOptions& options) {
  if (!options.name.empty()) return fmt::format("{}/{}", options.program, options.name);
  const std::string host = this_host();
  const int number = options.admin_port > 0 ? options.admin_port : ::getpid();
  return fmt::format("{}/{}:{}", options.program, check_worker_name(host) ? host : "host", number);
}

const std::string& process_id() {
  static const std::string id = fmt::format("{:016x}", io::random_seed());
  return id;
}

}  // namespace

Result<ClusterOptions> worker_login(const AnnounceOptions& options) {
  return worker_login(options.brokers, options.properties);
}

Status check_announced_name(const std::string& name) { return check_worker_name(name); }

WorkerAnnouncer::WorkerAnnouncer(AnnounceOptions options)
    : options_(std::move(options)),
      name_(announced_name(options_)),
      job_(
          "worker", "announcement", [this](worker::Job&, const std::atomic<bool>& stop) { return run(stop); },
          unseen_readiness_) {}

void WorkerAnnouncer::start(std::function<std::string()> status) {
  status_ = std::move(status);
  job_.start();
}

// It retries by itself, because a job that ends logs each attempt.
Status WorkerAnnouncer::run(const std::atomic<bool>& stop) {
  while (!stop) {
    const Status announced = announce_until_stopped(stop);
    if (announced || stop) break;
    report_failure(announced.error());
    worker::wait_for(announced.error().code == Code::timeout ? seconds(3) : seconds(30), stop);
  }
  return Ok{};
}

Status WorkerAnnouncer::announce_until_stopped(const std::atomic<bool>& stop) {
  const auto login = TAKE(worker_login(options_));
  Cluster cluster(login);
  TRY(cluster.refresh(workers_topic));
  TRY(ensure_workers_topic(cluster));
  TableWriter writer(cluster, workers_topic);
  Worker self{.name = name_, .host = this_host(), .port = options_.admin_port, .watched = !options_.name.empty()};
  self.process = process_id();
  std::string announced_states;
  for (Instant due{}; !stop; worker::wait_for(seconds(1), stop)) {
    const std::string status = status_(), states = states_of_jobs(status);
    if (states == announced_states && io::boottime_now() < due) continue;
    writer.put(name_, encode_announcement(self, status));
    TRY(writer.flush());
    if (std::exchange(failure_, {})) LOG(info, "announced this worker as {}", name_);
    announced_states = states;
    due = io::boottime_now() + milliseconds(announce_every_ms);
  }
  if (returns_) return Ok{};
  self.stopped = true;
  writer.put(name_, self.watched ? std::optional(encode_announcement(self, status_())) : std::nullopt);
  return writer.flush();
}

// The jobs report a broker that is down themselves.
void WorkerAnnouncer::report_failure(const Error& error) {
  if (std::exchange(failure_, error.code) == error.code) return;
  if (error.code == Code::timeout) {
    LOG(info, "cannot announce this worker yet: {}; retrying", error.what);
    return;
  }
  LOG(warning,
      "cannot announce this worker in {}: {}. Its jobs run all the same, but `edgelog status`, the console and alerts "
      "know them only if `workers` lists this worker's admin address",
      workers_topic, error.what);
}

}  // namespace edgelog::ops
