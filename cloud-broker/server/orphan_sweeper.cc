#include "cloud-broker/server/orphan_sweeper.h"

#include "common/base/log.h"

namespace edgelog::broker {
namespace {

constexpr Duration orphan_sweep_interval = seconds(3);
constexpr std::size_t inquiries_max = 100;  // of one sweep

}  // namespace

void OrphanSweeper::advance(Instant now) {
  if (now < sweep_at_) return;
  sweep_at_ = now + orphan_sweep_interval;
  const auto earlier = std::exchange(suspects_, {});
  for (const auto& [key, inquiry] : earlier)
    for (const std::uint64_t call : inquiry.calls) calls_.cancel(call);
  std::vector<Key> lasting;
  for (const Partition* const partition : world_.store.all()) {
    const Transactions& transactions = partition->producers().transactions();
    if (transactions.all_open().empty() || world_.cluster.leading(partition->id()) != Leading::yes) continue;
    for (const auto& [producer, open] : transactions.all_open()) {
      const Key key{partition->id(), {producer, open.epoch}, open.first};
      suspects_[key];
      if (earlier.contains(key)) lasting.push_back(key);
    }
  }
  // Taking turns keeps many long transactions from hiding an orphan.
  const std::size_t count = std::min(lasting.size(), inquiries_max);
  for (std::size_t i = 0; i < count; ++i) {
    const Key& key = lasting[turn_++ % lasting.size()];
    ask(key, suspects_.at(key));
  }
}

void OrphanSweeper::ask(const Key& key, Inquiry& inquiry) {
  const auto answered = [this, key, &inquiry](TransactionOutcome outcome) {
    if (outcome.error != wire::ErrorCode::invalid_txn_state) return;
    if (++inquiry.denials == inquiry.calls.size() && still_open(key)) abort(key);
  };
  for (std::int32_t index = 0; index < transaction_partitions; ++index)
    inquiry.calls.push_back(
        calls_.start(TransactionCall::is_unfinished(key.partition, key.producer, PartitionIndex{index}), answered));
}

bool OrphanSweeper::still_open(const Key& key) const {
  const Partition* const partition = world_.store.find(key.partition);
  if (partition == nullptr || world_.cluster.leading(key.partition) != Leading::yes) return false;
  const OpenTransaction* const open = partition->producers().transactions().open(key.producer.id);
  return open != nullptr && open->first == key.first && open->epoch == key.producer.epoch;
}

void OrphanSweeper::abort(const Key& key) {
  const Topic* const topic = world_.controller.find(key.partition.topic);
  if (topic == nullptr) return;
  LOG(warning,
      "{}-{}: aborting the transaction of producer {} from offset {}, which no coordinator knows. After a restore "
      "from copies of different moments, its other partitions may have committed",
      topic->name, key.partition.index.value(), key.producer.id.value(), key.first.value());
  const LastMarker last = world_.store.find(key.partition)->producers().transactions().last_marker(key.producer.id);
  abort_(key.partition, {key.producer.id, key.producer.epoch, false, last.coordinator_epoch});
}

}  // namespace edgelog::broker
