#pragma once
// Connectors and queries, and the workers that run them: edgelog-connect and edgelog-streams.
#include <map>

#include <optional>
#include "ops/model/log.h"
#include "ops/model/object.h"

namespace edgelog::ops {

// A connector of edgelog-connect or a query of edgelog-streams.
struct Job {
  std::string name, worker;
  std::string kind, state, reason;
  std::vector<std::string> inputs;  // of a connector: one text, which names its topics or its table
  std::string output, sql;
  std::int64_t since_ms = unknown, lag = unknown, records = unknown, late = unknown, dead_letters = unknown;
  double records_per_s = unknown;
  std::vector<std::string> topics = {};  // whose events it reads
  std::vector<std::string> tables = {};  // the topics that a query reads as lookup tables
  std::string window = {};               // of a query, such as "15m"; empty: it has none, or does not tell
  bool watched = true;                   // Otherwise it is shown, but raises no alert.
  bool announced = false;                // It is known from the log, and not from its worker's address.

  bool has_problem() const { return state != "running" && state != "standby" && state != "starting"; }
};

// A silent worker has stopped, or has not been heard for a while. It counts as replaced if other watched workers have
// all of its jobs.
enum class WorkerState : std::uint8_t { running, silent, replaced };
inline constexpr std::string_view worker_state_names[] = {"running", "silent", "replaced"};

// What a worker that follows edgelog.pipeline says of that.
struct FollowedPipeline {
  std::string digest;  // of the version that it runs; empty: none was applied
  std::string problem;
  std::vector<std::string> connections = {};  // those that its server defines
};

// Begins the reason of a pipeline's connector on a server that lacks its connection.
inline constexpr std::string_view no_connection_reason = "this server has no connection ";

// A worker, as its /status or its announcement describes it.
struct Worker {
  std::string name;  // connect/NAME or streams/NAME; empty: it is older than announcements
  std::vector<Job> connectors = {}, queries = {};
  // Only an announcement has the rest. Host and port serve to recognise a listed worker, and never to connect.
  std::string host = {};
  std::int64_t port = unknown, heard_ms = unknown;
  bool watched = false, stopped = false;
  WorkerState state = WorkerState::running;
  std::string process = {};  // a random id, which tells a twin from a restart
  bool has_twin = false;     // Another running worker has its name.
  std::optional<FollowedPipeline> pipeline = {};

  std::string_view state_name() const { return worker_state_names[static_cast<std::size_t>(state)]; }
};

// The topics that each service writes, by its consumer group.
using ServiceOutputs = std::map<std::string, std::vector<std::string>>;
// The topics that each lake offers to readers, by its name.
using OfferedLakes = std::map<std::string, std::vector<std::string>>;

inline constexpr std::size_t worker_jobs_max = 500;

// Reads the jobs of a /status or an announcement, and gives each `worker` as the name of its worker.
Worker parse_worker(json::Reader& reader, const Object& status, const std::string& worker);
// Gives `job` its rate, if `before` has the same job.
void add_job_rate(Job& job, const std::vector<Job>& before, std::int64_t interval_ms);
// Unknown if the count has fallen, as it does at a restart.
double per_second(std::int64_t count, std::int64_t before, std::int64_t interval_ms);

// A polling source joins this group only to elect one worker. It writes the topic that the group seems to read.
inline bool is_source_group(std::string_view group) {
  return group.starts_with("connect-") && group.ends_with(".source");
}

}  // namespace edgelog::ops
