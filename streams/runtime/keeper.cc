#include "streams/runtime/keeper.h"

#include "common/io/loop.h"
#include "common/refill/resume.h"
#include "common/text/history.h"
#include "common/worker/wait.h"
#include "streams/engine/relay.h"
#include "streams/kafka/undone_list.h"
#include "streams/runtime/kept_results.h"

namespace edgelog::streams {
namespace {

// The leader epoch in which a position was checked is stored like a position, under a name that no topic can have.
Place epoch_place(const Place& place) { return {place.topic + " epoch", place.partition}; }

// So is the last entry of edgelog.undone that has erased results, of those that the file lacks.
Place erasure_place() { return {"erased until", 0}; }

// Takes the epochs out of `stored`, and tells whether the log still has all that was read before its positions.
Result<bool> log_has_kept(KafkaReader& reader, const Positions& ends, Positions& stored) {
  std::size_t intact = 0;
  for (const auto& [place, end] : ends) {
    const auto epoch = stored.extract(epoch_place(place));
    if (!stored.contains(place)) continue;
    const auto fork = TAKE(epoch.empty() || epoch.mapped() < 0 ? -1 : reader.went_back_to(place, epoch.mapped()));
    if (refill::resume({stored.at(place)}, {.end = end, .fork = fork}).kind == refill::Resumption::goes_on) ++intact;
  }
  return intact == stored.size();
}

Status seek_kept(KafkaReader& reader, const std::vector<Place>& places, KeptResults& kept, std::int64_t erased_until) {
  auto from = offsets_from(reader, places, no_time), ends = offsets_from(reader, places, end_of_time),
       stored = kept.positions();
  for (const auto* positions : {&from, &ends, &stored})
    if (!*positions) return positions->error();
  Positions epochs{{erasure_place(), erased_until}};
  const auto obeyed = stored->extract(erasure_place());
  const bool has_erased = (obeyed.empty() ? no_entry : obeyed.mapped()) != erased_until;
  for (const Place& place : places) {
    const auto epoch = TAKE(reader.leader_epoch(place));
    epochs[epoch_place(place)] = epoch;
  }
  const auto is_intact = TAKE(log_has_kept(reader, *ends, *stored));
  if (!is_intact || has_erased) {
    TRY(kept.clear());
    stored->clear();
  }
  TRY(kept.store({}, epochs, io::wall_now().value()));
  for (const auto& [place, next] : *stored) from->at(place) = std::max(from->at(place), next);
  return reader.read_from({from->begin(), from->end()});
}

Output result_to_keep(const KafkaReader& reader, const Record& record) {
  auto relayed = read_source_header(reader.header(record, source_header));
  if (!relayed) return result_of(reader, record);
  relayed->key = record.key.value_or("");
  relayed->value = record.value.value_or("");
  return std::move(*relayed);
}

Status copy_batch(const Query& query, KafkaReader& reader, KeptResults& kept, const UndoneList& undone,
                  std::uint64_t outages) {
  std::vector<Record> records;
  reader.poll(10 * poll_records, poll_bytes, milliseconds(200), records);
  if (records.empty() || reader.outages() != outages) return Ok{};
  std::vector<Output> results;
  for (const Record& record : records)
    if (record.value && written_by(query, reader, record) && !text::is_history(reader, record) &&
        (is_retraction(*record.value) || !undone.hides(reader, record)))
      results.push_back(result_to_keep(reader, record));
  return kept.store(results, reader.positions(), io::wall_now().value());
}

// Returns whether it has changed.
bool update_erased_until(const Query& query, UndoneList& undone, std::int64_t& erased_until) {
  const std::int64_t before = erased_until;
  for (const UndoneList::Change& change : undone.take_changes())
    if (change.topic == query.to && !change.places.empty()) erased_until = change.entry;
  return erased_until != before;
}

}  // namespace

Status keep_results(const Environment& environment, const Query& query, worker::Job& job,
                    const std::atomic<bool>& stop) {
  KeptResults kept(query);
  TRY(kept.open(environment));
  const auto opened = TAKE(open_reader(environment.kafka, query));
  KafkaReader& reader = *opened;
  UndoneList undone(environment.kafka, query);
  TRY(undone.read_on(reader.handle(), stop));
  std::uint64_t generation = 0, outages = 0;
  std::int64_t erased_until = no_entry;
  while (!stop) {
    const auto places = reader.partitions(query.to);
    if (!places) {
      job.set_state("waiting", places.error().what);
      worker::wait_for(milliseconds(500), stop);
      continue;
    }
    const bool was_down = std::exchange(outages, reader.outages()) != reader.outages();
    undone.follow(reader.handle(), stop);
    const bool has_erased = update_erased_until(query, undone, erased_until);
    if (std::exchange(generation, reader.generation()) != reader.generation() || was_down || has_erased ||
        places->size() != reader.positions().size())
      TRY(seek_kept(reader, *places, kept, erased_until));
    job.set_state("running", "");
    for (const Instant end = io::boottime_now() + seconds(2);
         !stop && outages == reader.outages() && io::boottime_now() < end;)
      TRY(copy_batch(query, reader, kept, undone, outages));
  }
  return Ok{};
}

}  // namespace edgelog::streams
