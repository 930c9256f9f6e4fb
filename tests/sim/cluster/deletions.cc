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
  wire::DeleteRecordsRequest request;
  request.topics.push_back({events_topic, {{index, to}}});
  mover_->call<wire::DeleteRecordsResponse>(
      some_broker(), request, 2, patience,
      [this, id = topic->second, index, to](const wire::DeleteRecordsResponse* response) {
        if (response == nullptr || response->topics.at(0).partitions.at(0).error_code != wire::ErrorCode::none) return;
        fault(Fault::deletion);
        checker_.deleted({id, index}, to);
        say("{}-{} is deleted up to {}", events_topic, index.value(), to.value());
      });
}

}  // namespace edgelog::sim::cluster
