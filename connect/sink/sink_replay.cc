// The part of Sink that writes the records of `edgelog replay`. Each worker takes its own partitions, and commits its
// place in their list with the rows. Whoever finds all of them finished reports, and moves the sink's mark.
#include <algorithm>

#include "common/base/log.h"
#include "connect/sink/listed_records.h"
#include "connect/sink/sink.h"

namespace edgelog::connect {
namespace {

// Rows of edgelog_offsets, under names that no topic can have.
Place mark_row() { return {"replay/mark", 0}; }
Place progress_row(std::int32_t partition) { return {"replay/progress", partition}; }

// A progress row has the request's id times this, plus the number of finished records.
constexpr std::int64_t progress_step = 1024;

Stored stored_at(const std::map<Place, Stored>& known, const Place& row) {
  const auto found = known.find(row);
  return found == known.end() ? Stored{} : found->second;
}

std::string fates_in(const Stored& progress, const Replay& replay) {
  std::string fates = progress.last_record;
  const bool is_of_replay = progress.next / progress_step == replay.id;
  fates.resize(is_of_replay ? static_cast<std::size_t>(progress.next % progress_step) : 0, fate::replayed);
  return fates;
}

}  // namespace

void Sink::recall_replays(const std::map<Place, Stored>& known) {
  replay_mark_ = stored_at(known, mark_row()).next;
  if (!has_replay_failed_) replay_at_ = {};
}

// A failure only postpones the replay, so that it cannot hold up new records.
bool Sink::replays() {
  if (clock_() < replay_at_ || outages_ != reader_.outages()) return false;
  replay_at_ = clock_() + seconds(1);
  auto replay = replays_.next(replay_mark_);
  if (!replay) return false;
  const Status status = work_on(*replay);
  has_replay_failed_ = !status && status.error().code != Code::exists;
  if (has_replay_failed_) {
    LOG(warning, "{}: cannot replay dead letters: {}; retrying in 10 s", settings_.name, status.error().what);
    replay_at_ = clock_() + seconds(10);
  }
  if (!status) assignment_generation_ = 0;
  return assignment_generation_ == 0;
}

Status Sink::work_on(Replay& replay) {
  const auto known = TAKE(store_.offsets());
  replay_mark_ = stored_at(known, mark_row()).next;
  if (replay_mark_ >= replay.id) return Ok{};
  bool is_finished = true;
  for (const auto& [partition, listed] : replay.records) {
    TRY(work_on_partition(replay, partition, stored_at(known, progress_row(partition))));
    is_finished = is_finished && replay.fates[partition].size() >= listed.size();
  }
  if (!is_finished) return Ok{};
  TRY(replays_.report(replay));
  assignment_generation_ = 0;
  TRY(open_row(mark_row(), replay_mark_));
  return move_to(mark_row(), replay.id);
}

// stored_ then has a place that is no partition, so the sink must begin again before it commits to its group.
Status Sink::open_row(const Place& row, std::int64_t next) {
  ASSERT(assignment_generation_ == 0);
  stored_[row] = next;
  return store_.begin_at(row, 0);
}

Status Sink::work_on_partition(Replay& replay, std::int32_t partition, const Stored& progress) {
  const Place place{replay.topic, partition};
  const std::span<const ListedRecord> listed = replay.records.at(partition);
  std::string& fates = replay.fates[partition] = fates_in(progress, replay);
  if (fates.size() >= listed.size() || stopped_.contains(place)) return Ok{};
  if (!stored_.contains(place)) {
    if (const auto fate = fate_of_unassigned(reader_, settings_.topics, place)) fates.resize(listed.size(), *fate);
    return Ok{};
  }
  assignment_generation_ = 0;
  TRY(open_row(progress_row(partition), progress.next));
  while (fates.size() < listed.size()) {
    const auto part = listed.subspan(fates.size(), std::min(fetched_records_max, listed.size() - fates.size()));
    TRY(replay_part(place, part, replay.id * progress_step, fates));
  }
  return Ok{};
}

// A record that the sink has yet to read, or has not rejected after all, gets its row in the ordinary way.
Status Sink::replay_part(const Place& place, std::span<const ListedRecord> part, std::int64_t base,
                         std::string& fates) {
  const Replaces replaces = settings_.latest ? Replaces::rows_of_its_key : Replaces::results;
  auto fetched = fetch_listed(reader_, {place, part, stored_.at(place), replaces, [this] { return going_on(); }});
  TRY(fetched);
  TableWriter::Replaying replaying{progress_row(place.partition), base, fates};
  replaying.fates += fetched->fates(part, settings_.keeps_history ? fate::too_late : fate::replayed);
  for (std::size_t index = fates.size(); const ListedRecord& each : part) {
    if (each.offset >= stored_.at(place) || !writer_.may_have_rejected(place, each.offset))
      replaying.fates[index] = fate::replayed;
    else if (replaying.fates[index] == fate::replayed)
      replaying.indexes[each.offset] = index;
    ++index;
  }
  std::erase_if(fetched->records, [&](const Record& record) { return !replaying.indexes.contains(record.offset); });
  auto erased = TAKE(erasures_.covered(fetched->records));
  for (const Record* record : erased) replaying.fates[replaying.indexes.at(record->offset)] = fate::missing;
  TRY(writer_.replay(fetched->records, std::move(erased), replaying));
  fates = replaying.fates;
  return move_to(replaying.row, base + std::ssize(fates), fates);
}

}  // namespace edgelog::connect
