#include "ops/pipeline/subscription.h"

#include <fmt/format.h>

#include "common/base/log.h"
#include "common/fleet/records.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/json/builder.h"
#include "common/worker/pause.h"
#include "common/worker/wait.h"

namespace edgelog::pipeline {
namespace {

constexpr Duration look_interval = seconds(1), first_look_timeout = seconds(10);
constexpr const char* missing_problem = "the log has no definition, or this login may not read edgelog.pipeline";

std::string own_jobs_path(const std::string& data) { return data + "/pipeline/own-jobs"; }

}  // namespace

Subscription::Subscription(SubscriptionOptions options)
    : options_(std::move(options)),
      job_(
          "worker", "pipeline", [this](worker::Job&, const std::atomic<bool>& stopping) { return run(stopping); },
          unseen_readiness_) {}

// The folder is the worker's own, so this needs no signature. The CA may have been replaced since.
void Subscription::read_stored() {
  const auto stored = io::read_file(stored_record_path(options_.data));
  if (!stored && stored.error().code == Code::not_found) return;
  state_.follows = state_.is_applied = true;
  auto definition = stored ? decode_record(*stored) : std::nullopt;
  if (!definition) {
    LOG(warning, "{} is damaged; waiting for the log's definition", stored_record_path(options_.data));
    return;
  }
  stored_ = *stored;
  state_.digest = definition->digest();
  state_.definition = std::make_shared<const Definition>(std::move(*definition));
}

void Subscription::start() {
  if (options_.ca_file.empty()) return;
  state_.follows = io::file_exists(options_.ca_file);
  read_stored();
  shown_.store(state_);
  job_.start();
  const Instant give_up = io::boottime_now() + first_look_timeout;
  while (!has_looked_ && !worker::is_paused() && io::boottime_now() < give_up)
    worker::wait_for(milliseconds(50), has_looked_);
}

Status Subscription::take(std::string_view record) {
  auto offered = verified_record(*authority_, record);
  if (!offered) {
    // While the CA is being replaced, servers differ in the key that they trust.
    const auto unverified = decode_record(record);
    const bool is_same = unverified && unverified->digest() == state_.digest;
    log_problem_ = is_same ? "" : "the log's definition is damaged, or the sites' CA has not signed it";
    if (record.empty()) log_problem_ = missing_problem;
    return Ok{};
  }
  log_problem_.clear();
  // Whoever had a former CA's key must not block its successor with a huge serial.
  if (const auto held = verified_record(*authority_, stored_); held && offered->serial <= held->serial) {
    if (offered->digest() != state_.digest) log_problem_ = "the log's definition is older than this worker's";
    return Ok{};
  }
  TRY(io::make_folder(options_.data + "/pipeline"));
  if (!state_.is_applied) TRY(io::replace_file(own_jobs_path(options_.data), fleet::short_hash(options_.own_jobs())));
  TRY(io::replace_file(stored_record_path(options_.data), record));
  stored_ = record;
  state_.is_applied = true;
  state_.digest = offered->digest();
  LOG(info, "pipeline: version {}, applied by {}", state_.digest, offered->author);
  state_.definition = std::make_shared<const Definition>(std::move(*offered));
  return Ok{};
}

Status Subscription::look(ops::Cluster& cluster, std::optional<ops::Follower>& follower) {
  auto authority = read_authority(options_.ca_file);
  if (!authority && authority.error().code == Code::not_found && !state_.is_applied) return Ok{};
  state_.follows = true;
  TRY(authority);
  if (!follower || authority_->fingerprint() != authority->fingerprint()) {
    follower.emplace(cluster, topic);
    log_problem_ = missing_problem;
  }
  authority_ = std::move(*authority);
  TRY(cluster.refresh(topic));
  Status taken = Ok{};
  const Status read = follower->read_on([&](const ops::EventView& record) {
    if (record.key() == record_key) taken = take(record.value());
    return static_cast<bool>(taken);
  });
  const bool was_replaced = !read && read.error().code == Code::corrupt;
  if (!taken || was_replaced) follower.reset();
  if (!taken) return taken;
  return was_replaced ? Ok{} : read;
}

std::string Subscription::own_jobs_problem() const {
  const std::string now = options_.own_jobs();
  const auto before = io::read_file(own_jobs_path(options_.data));
  if (now.empty() || (before && *before == fleet::short_hash(now))) return "";
  return fmt::format("it ignores the changed jobs in {}; move them to the pipeline's folder", options_.own_place);
}

Status Subscription::run(const std::atomic<bool>& stopping) {
  const auto login = TAKE(ops::worker_login(options_.worker));
  ops::Cluster cluster(login);
  std::optional<ops::Follower> follower;
  for (; !stopping; worker::wait_for(look_interval, stopping)) {
    const Status looked = look(cluster, follower);
    if (!looked && looked.error().code == Code::timeout) {  // The jobs report a log that is down.
      shown_.store(state_);
      continue;
    }
    std::string problem = looked ? log_problem_ : looked.error().what;
    if (!state_.is_applied && problem == missing_problem) problem.clear();
    if (state_.is_applied && problem.empty()) problem = own_jobs_problem();
    if (problem != state_.problem && !problem.empty()) LOG(warning, "pipeline: {}; the jobs stay as they are", problem);
    state_.problem = std::move(problem);
    shown_.store(state_);
    has_looked_ = true;
  }
  return Ok{};
}

std::string with_pipeline(std::string status, const Subscription::State& state, const std::string& running,
                          const std::vector<std::string>& connections) {
  if (!state.follows) return status;
  std::vector<std::string> names;
  names.reserve(connections.size());
  for (const std::string& name : connections) names.push_back(json::quoted(name));
  json::Builder member;
  member.text("digest", running).text("problem", state.problem).array("connections", names);
  return status.insert(status.rfind('}'), ",\"pipeline\":" + member.json());
}

}  // namespace edgelog::pipeline
