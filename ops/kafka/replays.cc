#include "ops/kafka/replays.h"

#include <algorithm>
#include <mutex>

#include "ops/kafka/follower.h"
#include "ops/kafka/replay_records.h"

namespace edgelog::ops {

struct ReplayList::State {
  explicit State(ClusterOptions its_login) : login(std::move(its_login)) {}

  // It lists all topics, since asking for this one by name would be a refusal in the audit trail while it is absent.
  Status read_on() {
    if (!cluster) {
      follower.emplace(cluster.emplace(login), undone_topic);
      requests.emplace();
      confirmed.clear();  // A restore may have taken the confirmations.
    }
    TRY(cluster->refresh());
    return follower->read_on([this](const EventView& record) {
      requests->take(record);
      return true;
    });
  }

  Status keep_current() {
    if (io::boottime_now() < current_until) return outcome;
    return settle(read_on());
  }

  // After an error, it starts again with a new connection.
  Status settle(Status status) {
    current_until = io::boottime_now() + age_max;
    outcome = std::move(status);
    if (outcome) return outcome;
    follower.reset();
    cluster.reset();
    return outcome = Error{outcome.error().code, "cannot follow `edgelog replay`: " + outcome.error().what};
  }

  const ClusterOptions login;
  std::mutex mutex;  // allow: mutex, because the jobs of a worker may share the list
  std::optional<Cluster> cluster;
  std::optional<Follower> follower;
  std::optional<ReplayRequests> requests;
  std::map<ReplayReader, std::int64_t> confirmed;
  Instant current_until{};
  Status outcome = Ok{};
};

ReplayList::ReplayList(ClusterOptions login) : state_(std::make_unique<State>(std::move(login))) {}

ReplayList::~ReplayList() = default;

Result<std::optional<ReplayRequest>> ReplayList::next(const ReplayReader& reader, std::int64_t mark) {
  const std::lock_guard lock(state_->mutex);
  TRY(state_->keep_current());
  if (mark > state_->confirmed[reader]) {
    if (const Status written = confirm_replay(*state_->cluster, reader, mark); !written)
      return state_->settle(written).error();
    state_->confirmed[reader] = mark;
  }
  const std::vector<ReplayRequest>& requests = state_->requests->of(reader);
  const auto found = std::ranges::upper_bound(requests, mark, {}, &ReplayRequest::id);
  return found == requests.end() ? std::nullopt : std::optional(*found);
}

Result<std::int64_t> ReplayList::newest(const ReplayReader& reader) {
  const std::lock_guard lock(state_->mutex);
  TRY(state_->keep_current());
  return state_->requests->newest(reader);
}

Result<ReplayOutcome> ReplayList::fetch(const ReplayRequest& request, const Visit& visit) const {
  Cluster cluster(state_->login);
  TRY(cluster.retrying([&cluster] { return cluster.refresh(); }));
  ReplayOutcome outcome;
  OffsetsInTopic offsets;
  for (const ReplayPlace& place : request.places) {
    outcome.failures[place] = ReplayFailure::missing;
    offsets.insert({place.partition, place.offset});
  }
  const auto take = [&](const EventView& record) -> Status {
    const ReplayPlace place{record.partition.value(), record.offset, record.time_ms};
    return outcome.failures.erase(place) > 0 ? visit(place, record) : Ok{};
  };
  TRY(visit_offsets(cluster, request.topic, offsets, take));
  return outcome;
}

Status ReplayList::report(const ReplayRequest& request, const ReplayOutcome& outcome) {
  const std::lock_guard lock(state_->mutex);
  TRY(state_->keep_current());
  const Status written = write_replay_outcome(*state_->cluster, request, outcome);
  return written ? written : state_->settle(written);
}

}  // namespace edgelog::ops
