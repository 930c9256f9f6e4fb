#include "cloud-broker/restore/drivers/reader_notes.h"

#include <algorithm>

#include "cloud-broker/group/hole_note.h"
#include "cloud-broker/restore/drivers/histories.h"
#include "cloud-broker/restore/readers.h"
#include "cloud-broker/server/internal_log.h"

namespace edgelog::restore {
namespace {

// The plan names the objects that are lost.
Status add_readers(bucket::Bucket& bucket, const History& history, broker::group::GroupReaders& readers,
                   GoingBack& back) {
  const auto take = [&](const broker::ReplayedRecord& stored) -> Status {
    const char* ignored = "";
    if (!stored.marker && broker::group::is_hole_key(stored.key)) {
      const broker::group::HoleNote note = broker::group::decode_hole(stored.key, stored.value);
      back.earlier_holes.erase(note.group);
      if (note.hole) back.earlier_holes.insert(note.group);
      return Ok{};
    }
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

std::optional<broker::Rewind> rewind_of(const Plan& plan, Sources sources) {
  const broker::Topic* const offsets = plan.metadata.controller.find(broker::offsets_topic);
  if (offsets == nullptr || sources.bucket == nullptr) return std::nullopt;
  const auto passes_file = [offsets](const auto& each) {
    return each.first.first == offsets->id && each.second.passes_file();
  };
  if (std::ranges::none_of(plan.partitions, passes_file)) return std::nullopt;
  const WallMillis moment = sources.file != nullptr ? sources.file->heading.at : WallMillis{0};
  return broker::Rewind{moment, true, topics_cut_short(plan, *sources.bucket, moment)};
}

broker::Rewind rewind_of(const broker::cluster::Survivor& survivor) {
  broker::Rewind rewind{WallMillis{0}};
  for (const broker::cluster::SurvivingPartition& partition : survivor.partitions)
    rewind.moment = std::max(rewind.moment, WallMillis{partition.last_append_ms});
  return rewind;
}

Status name_readers_ahead(bucket::Bucket& bucket, Sources sources, Plan& plan) {
  const auto rewind = rewind_of(plan, sources);
  if (!rewind) return Ok{};
  const Uuid offsets = plan.metadata.controller.find(broker::offsets_topic)->id;
  broker::group::GroupReaders readers;
  GoingBack back{plan.metadata.controller, rewind->moment, true, rewind->kept_as_in_file};
  for (const auto& [partition, history] : sources.bucket->newest)
    if (partition.first == offsets) TRY(add_readers(bucket, history, readers, back));
  for (std::string& note : reader_notes(readers, back)) plan.notes.push_back(std::move(note));
  return Ok{};
}

Result<std::vector<std::string>> readers_ahead_of(bucket::Bucket& bucket, const broker::Controller& metadata,
                                                  const broker::cluster::Survivor& survivor) {
  const broker::Topic* const offsets = metadata.find(broker::offsets_topic);
  broker::group::GroupReaders readers;
  GoingBack back{metadata, rewind_of(survivor).moment, false};
  for (std::size_t index = 0; offsets != nullptr && index < survivor.histories.size(); ++index) {
    const broker::cluster::SurvivingPartition& partition = survivor.partitions[index];
    if (partition.id.topic == offsets->id && survivor.histories[index])
      TRY(add_readers(bucket, {*partition.tier, *survivor.histories[index]}, readers, back));
  }
  return reader_notes(readers, back);
}

}  // namespace edgelog::restore
