// Groups that commit offsets and ask for them, and the group of the consumer protocol.
#include <algorithm>

#include "tests/sim/cluster/world.h"

namespace edgelog::sim::cluster {

using wire::ErrorCode;

void World::add_consumers() {
  consumers_.emplace(
      ClientWorld{events_, net_, random_, checker_, [this](const std::string& text) { say("{}", text); }, {}, {}},
      topics_, old_disk_);
}

void World::settle_consumers() {
  consumers_->calm();
  pass(seconds(6));  // a session, so that the dead are gone
  checker_.expect(pass_until(seconds(30), [this] { return consumers_->read_all(events_topic, events_partitions); }),
                  Check::progress, [] { return "the consumers leave a partition unread"; });
  consumers_->stop();
}

void World::commit(Committer& committer) {
  events_.after(between(5, 100), [this, &committer] { commit(committer); });
  if (committer.asking || !topics_.contains(events_topic)) return;
  committer.asking = true;
  if (committer.coordinator < 0) return find_coordinator(committer);
  if (chance(1, 3)) return read_offset(committer);
  wire::OffsetCommitRequest request;
  request.group_id = committer.group;
  auto& topic = request.topics.emplace_back();
  topic.name = events_topic;
  topic.partitions.push_back({PartitionIndex{0}, Offset{++committer.next}, LeaderEpoch{-1}, -1, ""});
  committer.caller->call<wire::OffsetCommitResponse>(
      committer.coordinator, request, 7, client_timeout,
      [this, &committer, offset = committer.next](const wire::OffsetCommitResponse* response) {
        committer.asking = false;
        const ErrorCode error =
            response != nullptr ? response->topics.at(0).partitions.at(0).error_code : ErrorCode::network_exception;
        say("{} commits {}: error {}", committer.group, offset, static_cast<int>(error));
        if (error != ErrorCode::none) {
          committer.coordinator = -1;
          return;
        }
        committer.least = std::max(committer.least, offset);
        if (const auto known = topics_.find(events_topic); known != topics_.end())
          committer.least_in_log = std::min(offset, checker_.committed({known->second, PartitionIndex{0}}).value());
        ++committer.commits;
      });
}

void World::find_coordinator(Committer& committer) {
  wire::FindCoordinatorRequest request;
  request.key = committer.group;
  committer.caller->call<wire::FindCoordinatorResponse>(
      some_broker(), request, 3, client_timeout, [this, &committer](const wire::FindCoordinatorResponse* response) {
        committer.asking = false;
        if (response == nullptr) return;
        say("{} is told of its coordinator: broker {}, error {}", committer.group, response->node_id.value(),
            static_cast<int>(response->error_code));
        if (response->error_code == ErrorCode::none) committer.coordinator = response->node_id.value() - 1;
      });
}

void World::read_offset(Committer& committer) {
  wire::OffsetFetchRequest request;
  request.group_id = committer.group;
  request.topics.emplace().push_back({events_topic, {PartitionIndex{0}}});
  committer.caller->call<wire::OffsetFetchResponse>(
      committer.coordinator, request, 7, client_timeout,
      [this, &committer, acknowledged = committer.least,
       in_log = committer.least_in_log](const wire::OffsetFetchResponse* response) {
        committer.asking = false;
        if (response == nullptr || response->error_code != ErrorCode::none) {
          committer.coordinator = -1;
          return;
        }
        const auto& told = response->topics.at(0).partitions.at(0);
        if (told.error_code != ErrorCode::none) return;
        // An old disk can count as a restore, which lowers offsets beyond the log's end. These are mere counters.
        const std::int64_t least = old_disk_ ? in_log : acknowledged;
        checker_.expect(events_deleted_ || (told.committed_offset.value() >= least), Check::offsets, [&] {
          return fmt::format("{}: {} was committed, now it is {}", committer.group, least,
                             told.committed_offset.value());
        });
      });
}

}  // namespace edgelog::sim::cluster
