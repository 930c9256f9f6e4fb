#include "cloud-broker/restore/drivers/reader_notes.h"

#include <algorithm>

#include "cloud-broker/restore/drivers/histories.h"
#include "cloud-broker/restore/readers.h"
#include "cloud-broker/server/internal_log.h"

namespace edgelog::restore {
namespace {

// The plan names the objects that are lost.
Status add_readers(bucket::Bucket& bucket, const History& history, broker::group::GroupReaders& readers) {
  const auto take = [&readers](const broker::ReplayedRecord& stored) -> Status {
    const char* ignored = "";
    if (stored.marker)
      readers.end_transaction(stored.producer, stored.marker->commit);
    else if (const auto record = broker::group::decode(stored.key, stored.value, ignored))
      if (const auto* const offset = std::get_if<broker::group::OffsetRecord>(&*record))
        readers.add(*offset, stored.producer);
    return Ok{};
  };
  broker::InternalLog log;
  TRY(read_history(bucket, {}, history, history.manifest.start,
                   [&](const Batches& frame) { return log.replay_batches(frame.batches, take); }));
  return Ok{};
}

}  // namespace

Status name_readers_ahead(bucket::Bucket& bucket, Sources sources, Plan& plan) {
  const broker::Topic* const offsets = plan.metadata.controller.find(broker::offsets_topic);
  if (offsets == nullptr || sources.bucket == nullptr) return Ok{};
  const auto passes_file = [offsets](const auto& each) {
    return each.first.first == offsets->id && each.second.passes_file();
  };
  if (std::ranges::none_of(plan.partitions, passes_file)) return Ok{};
  broker::group::GroupReaders readers;
  for (const auto& [partition, history] : sources.bucket->newest)
    if (partition.first == offsets->id) TRY(add_readers(bucket, history, readers));
  GoingBack back{plan.metadata.controller, sources.file != nullptr ? sources.file->heading.at : WallMillis{0}};
  for (const auto& [key, partition] : plan.partitions) {
    const auto newest = sources.bucket->newest.find(key);
    if (!partition.passes_file() && newest != sources.bucket->newest.end() && newest->second.tier.end > partition.end)
      back.kept_as_in_file.insert(plan.metadata.controller.find(key.first)->name);
  }
  for (std::string& note : reader_notes(readers, back)) plan.notes.push_back(std::move(note));
  return Ok{};
}

Result<std::vector<std::string>> readers_ahead_of(bucket::Bucket& bucket, const broker::Controller& metadata,
                                                  const broker::cluster::Survivor& survivor) {
  const broker::Topic* const offsets = metadata.find(broker::offsets_topic);
  broker::group::GroupReaders readers;
  WallMillis moment{0};
  for (std::size_t index = 0; offsets != nullptr && index < survivor.histories.size(); ++index) {
    const broker::cluster::SurvivingPartition& partition = survivor.partitions[index];
    moment = std::max(moment, WallMillis{partition.last_append_ms});
    if (partition.id.topic == offsets->id && survivor.histories[index])
      TRY(add_readers(bucket, {*partition.tier, *survivor.histories[index]}, readers));
  }
  return reader_notes(readers, {metadata, moment, false});
}

}  // namespace edgelog::restore
