// A compacted topic. A key is written a few times, then deleted for good: where it comes back, a replica has kept what
// it should have been told to forget.
#include "common/record/builder.h"
#include "tests/sim/broker/each_record.h"
#include "tests/sim/cluster/world.h"

namespace edgelog::sim::cluster {

void World::make_latest() {
  make_topic(latest_topic, 1,
             {{"cleanup.policy", "compact"},
              {"segment.bytes", "2000"},
              {"min.cleanable.dirty.ratio", "0.01"},
              {"delete.retention.ms", std::to_string(random_.between(0, 2'000))}});
}

// One record; its key is this producer's own, so the order is known. The oldest key is deleted before a new one comes.
Buffer World::next_latest(Producer& producer, Lane& lane) {
  constexpr int living = 6;  // at most
  const auto key_of = [&](int number) { return fmt::format("{}-{}", producer.id.value(), number); };
  std::string key = key_of(producer.keys - living);
  const bool deletes = latest_.contains(key) && latest_.at(key);
  if (!deletes) {
    const bool fresh = producer.keys == 0 || chance(1, 3);
    const int oldest = std::max(0, producer.keys - living + 1);
    key = key_of(fresh ? producer.keys++ : static_cast<int>(random_.between(oldest, producer.keys - 1)));
  }
  auto& last = latest_[key];
  last = deletes ? std::nullopt : std::optional(fmt::format("value {}", lane.next));
  record::BatchBuilder builder;
  builder.reset();
  builder.append(1'700'000'000'000 + to_millis(events_.now() - Instant{}), as_bytes(key),
                 last ? std::optional(as_bytes(*last)) : std::nullopt);
  record::Compressor compressor;
  record::BatchBuilder::Finish how;
  how.producer_id = producer.id;
  how.producer_epoch = ProducerEpoch{0};
  how.base_sequence = Sequence{lane.next++};
  return builder.finish(how, compressor);
}

void World::check_latest(Node& node) {
  const auto topic = topics_.find(latest_topic);
  if (topic == topics_.end() || node.shard().store().find({topic->second, PartitionIndex{0}}) == nullptr) return;
  edgelog::broker::Partition& partition = *node.shard().store().find({topic->second, PartitionIndex{0}});
  std::map<std::string, std::optional<std::string>> has;
  for (Offset at = partition.log_start(); at < partition.committed();) {
    const auto read = partition.read(at, 1 << 20, true, partition.committed());
    if (read.error != 0 || read.batches.empty()) break;
    shard::each_record(read.batches, [&](Offset, const record::RecordView& view, std::int64_t) {
      has[std::string(as_text(*view.key))] =
          view.value ? std::optional(std::string(as_text(*view.value))) : std::nullopt;
    });
    at = read.next;
  }
  if (!partition.damage().empty()) return;  // found only now; it will be copied again
  for (const auto& [key, value] : latest_) {
    const auto found = has.find(key);
    const std::optional<std::string> held = found != has.end() ? found->second : std::nullopt;
    checker_.expect(held == value, Check::latest, [&, &key = key, &value = value] {
      return fmt::format("broker {} has {} as {}, not {}", node.id().value(), key, held.value_or("deleted"),
                         value.value_or("deleted"));
    });
  }
}

}  // namespace edgelog::sim::cluster
