#include "cloud-broker/cluster/survivor_history.h"

#include <utility>

#include "cloud-broker/tier/drivers/catch_up.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::broker::cluster {

void find_histories(tier::Bucket& bucket, Survivor& survivor, tier::Bucket::Done<Ok> done) {
  survivor.histories.assign(survivor.partitions.size(), std::nullopt);
  const auto find = [&bucket, &survivor](std::size_t index, const tier::Bucket::Done<Ok>& found) {
    const SurvivingPartition& partition = survivor.partitions[index];
    // Old decisions of the coordinators would not fit the partitions that survived.
    if (!partition.tier || partition.id.topic == wire::transaction_topic_id) return found(Ok{});
    tier::find_newest_manifest(bucket, *partition.tier, tier::folders_to_search(*partition.tier, {}),
                               [&survivor, index, found](Result<std::optional<tier::Manifest>> newest) {
                                 if (!newest) return found(newest.error());
                                 // A stand-in has no key. It proves nothing, so no record gives way to it.
                                 if (*newest && !(*newest)->key.empty()) survivor.histories[index] = std::move(*newest);
                                 found(Ok{});
                               });
  };
  tier::for_each_index(survivor.partitions.size(), find, std::move(done));
}

void catch_up_with_histories(tier::Bucket& bucket, Store& store, const Survivor& survivor,
                             tier::Bucket::Done<Ok> done) {
  const auto catch_up = [&bucket, &store, &survivor](std::size_t index, const tier::Bucket::Done<Ok>& caught_up) {
    const SurvivingPartition& partition = survivor.partitions[index];
    const std::optional<tier::Manifest>& history = survivor.histories[index];
    const Partition* const replica = store.find(partition.id);
    if (!history || replica == nullptr || (replica->damage().empty() && !tier::is_behind(*replica, *history)))
      return caught_up(Ok{});
    tier::CatchUp::start(bucket, store, {partition.id, *history, partition.tier->whole, {store.identity().node}},
                         caught_up);
  };
  tier::for_each_index(survivor.histories.size(), catch_up, std::move(done));
}

}  // namespace edgelog::broker::cluster
