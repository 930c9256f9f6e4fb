// Records are deleted that consumers have: replicas that are behind must go on all the same.
#include "common/wire/delete_records.h"
#include "tests/sim/cluster/world.h"

namespace edgelog::sim::cluster {

void World::delete_records() {
  if (!faulty_) return;
  events_.after(between(20, chance(1, 3) ? 3'000 : 300), [this] { delete_records(); });
  const auto topic = topics_.find(events_topic);
  if (topic == topics_.end()) return;
  const PartitionIndex index{static_cast<std::int32_t>(random_.below(events_partitions))};
  const Offset committed = checker_.committed({topic->second, index});
  const Offset to = chance(1, 2) ? committed : Offset{random_.between(0, committed.value())};
  if (tiering_ && (index.value() == 0 || !chance(1, 4))) return;  // or little history would be left
  checker_.deleting({topic->second, index}, to);
  wire::DeleteRecordsRequest request;
  request.topics.push_back({events_topic, {{index, to}}});
  mover_->call<wire::DeleteRecordsResponse>(
      some_broker(), request, 2, client_timeout,
      [this, id = topic->second, index, to](const wire::DeleteRecordsResponse* response) {
        if (response == nullptr || response->topics.at(0).partitions.at(0).error_code != wire::ErrorCode::none) return;
        fault(Fault::deletion);
        checker_.deleted({id, index}, to);
        say("{}-{} is deleted up to {}", events_topic, index.value(), to.value());
      });
}

// A follower skips deleted records within a few syncs, so other faults would seldom meet it.
void World::watch_skips(Node& node) {
  if (!faulty_ || !weather(Fault::deletion)) return;
  for (const auto* const partition : node.shard().store().all()) {
    const std::pair replica{node.machine(), partition->id()};
    if (!partition->vote_floor().set) {
      skipping_.erase(replica);
    } else if (skipping_.insert(replica).second) {
      fault(Fault::skip);
      if (!weather(Fault::skip) || succession_) continue;
      Node& victim = chance(1, 2) ? node : *nodes_[random_.below(nodes_.size())];
      if (victim.running()) victim.die_within(random_.below(80) + 1);
    }
  }
}

}  // namespace edgelog::sim::cluster
