#include "streams/runtime/keeper.h"

#include "common/io/loop.h"
#include "common/worker/wait.h"
#include "streams/runtime/kept_results.h"

namespace edgelog::streams {
namespace {

Status seek_kept(KafkaReader& reader, const std::vector<Place>& places, KeptResults& kept) {
  auto from = offsets_from(reader, places, no_time), ends = offsets_from(reader, places, end_of_time),
       stored = kept.positions();
  for (const auto* positions : {&from, &ends, &stored})
    if (!*positions) return positions->error();
  const bool other_topic = std::any_of(stored->begin(), stored->end(), [&](const auto& next) {
    return !ends->contains(next.first) || next.second > ends->at(next.first);
  });
  if (other_topic) {
    TRY(kept.clear());
    stored->clear();
  }
  for (const auto& [place, next] : *stored) from->at(place) = std::max(from->at(place), next);
  return reader.read_from({from->begin(), from->end()});
}

Status copy_batch(const Query& query, KafkaReader& reader, KeptResults& kept) {
  std::vector<Record> records;
  reader.poll(10 * poll_records, poll_bytes, milliseconds(200), records);
  if (records.empty()) return Ok{};
  std::vector<Output> results;
  for (const Record& record : records)
    if (record.value && written_by(query, reader, record)) results.push_back(result_of(reader, record));
  return kept.store(results, reader.positions(), io::wall_now().value());
}

}  // namespace

Status keep_results(const Environment& environment, const Query& query, worker::Job& job,
                    const std::atomic<bool>& stop) {
  KeptResults kept(query);
  TRY(kept.open(environment));
  const auto opened = open_reader(environment.kafka, query);
  if (!opened) return opened.error();
  KafkaReader& reader = **opened;
  std::uint64_t generation = 0;
  while (!stop) {
    const auto places = reader.partitions(query.to);
    if (!places) {
      job.set_state("waiting", places.error().what);
      worker::wait_for(milliseconds(500), stop);
      continue;
    }
    if (std::exchange(generation, reader.generation()) != reader.generation() ||
        places->size() != reader.positions().size())
      TRY(seek_kept(reader, *places, kept));
    job.set_state("running", "");
    for (const Instant end = io::boottime_now() + seconds(10); !stop && io::boottime_now() < end;)
      TRY(copy_batch(query, reader, kept));
  }
  return Ok{};
}

}  // namespace edgelog::streams
