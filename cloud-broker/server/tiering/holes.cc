#include "cloud-broker/server/tiering/holes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "cloud-broker/partition/leaps.h"
#include "common/record/check.h"
#include "common/text/iso8601.h"
#include "common/wire/operator_configs.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::broker {
namespace {

constexpr std::int64_t hole_named_for_ms = 7 * 86'400'000LL;
constexpr int hole_reads_per_tick = 4;  // of a megabyte each
constexpr std::size_t hole_topics_named_max = 5, hole_group_bytes_max = 200, hole_positions_max = 1'000;

// Nothing: the partition does not have that offset, or compaction has removed it.
std::optional<WallMillis> time_of_batch(Partition& partition, Offset offset) {
  if (offset < partition.local_start() || offset >= partition.end()) return std::nullopt;
  const ReadResult read = partition.read(offset, 1, true, partition.end());
  const auto header = record::parse_header(read.batches);
  if (!header || header->base_offset > offset) return std::nullopt;
  return WallMillis{header->max_timestamp};
}

// A replica whose disk was lost has no epoch before its leap.
const disklog::EpochStart* recovery_of(const Partition& partition) {
  const auto epochs = partition.epochs();
  if (const auto* const leap = last_leap(epochs)) return leap;
  return !epochs.empty() && epochs.front().epoch.value() >= leap_min ? &epochs.front() : nullptr;
}

// Of the first record from that offset on.
std::optional<WallMillis> time_from(Partition& partition, Offset offset) {
  const Offset from = std::max(offset, partition.local_start());
  const auto header = record::parse_header(partition.read(from, 1, true, partition.end()).batches);
  return header ? std::optional(WallMillis{header->max_timestamp}) : std::nullopt;
}

// What sites or transactions write is taken to have no other writer. Otherwise every consumer would be named.
bool has_known_writers(const Partition& partition) {
  const Producers& producers = partition.producers();
  return !producers.transactions().empty() || producers.size() > producers.handed_out().size();
}

}  // namespace

void Holes::tick() {
  const Topic* const topic = world_.controller.find(offsets_topic);
  for (std::int32_t index = 0; topic != nullptr && index < topic->partitions; ++index) {
    const PartitionId id{topic->id, PartitionIndex{index}};
    Partition* const offsets = environment_.tier(id) != nullptr ? environment_.led_replica(id) : nullptr;
    const disklog::EpochStart* const leap = offsets != nullptr ? last_leap(offsets->epochs()) : nullptr;
    if (leap == nullptr) {
      searches_.erase(index);
      continue;
    }
    auto search = searches_.find(index);
    // The coordinators' log may be recovered later than this partition.
    if (search == searches_.end() || search->second.leap.epoch != leap->epoch ||
        (!search->second.decided_until && decided_until()))
      search = searches_.insert_or_assign(index, begin(*offsets, *leap)).first;
    if (search->second.stage != Search::Stage::over) advance(*offsets, search->second);
  }
}

// The time of the newest record that the coordinators' log kept. Nothing: that log has lost nothing, or is still being
// recovered. Once compaction has removed that record, no group counts as ahead.
std::optional<WallMillis> Holes::decided_until() const {
  std::optional<WallMillis> newest;
  for (std::int32_t index = 0; index < transaction_partitions; ++index) {
    const PartitionId id{wire::transaction_topic_id, PartitionIndex{index}};
    Partition* const partition = environment_.whole_replica(id);
    if (partition == nullptr) continue;
    const disklog::EpochStart* const leap = recovery_of(*partition);
    const Leader leader = world_.cluster.leader(id);
    if (leap == nullptr || leader.node.value() < 0 || partition->position().epoch < leader.epoch) return std::nullopt;
    const auto last = leap->start == Offset{0} ? WallMillis{0} : time_of_batch(*partition, leap->start + -1);
    if (!last) return WallMillis{INT64_MAX};
    newest = std::max(newest.value_or(WallMillis{0}), *last);
  }
  return newest;
}

// Whether a coordinator wrote in its new epoch while this partition was still in its old one. Then the cluster ran
// throughout, and one broker's moved directory made the epochs leap, each partition's at its own time.
bool Holes::leapt_while_running(Partition& offsets, const disklog::EpochStart& leap) const {
  const auto last = leap.voters.size() > 1 ? time_of_batch(offsets, leap.start + -1) : std::nullopt;
  for (std::int32_t index = 0; last && index < transaction_partitions; ++index) {
    Partition* const partition = environment_.whole_replica({wire::transaction_topic_id, PartitionIndex{index}});
    const disklog::EpochStart* const own = partition != nullptr ? last_leap(partition->epochs()) : nullptr;
    if (own == nullptr || std::abs(own->epoch.value() - leap.epoch.value()) >= leap_min) continue;  // an earlier one
    if (const auto first = time_from(*partition, own->start); first && *first <= *last) return true;
  }
  return false;
}

Holes::Search Holes::begin(Partition& offsets, const disklog::EpochStart& leap) const {
  Search search{leap, time_from(offsets, leap.start).value_or(environment_.wall), decided_until(), std::nullopt};
  if (leapt_while_running(offsets, leap)) search.decided_until = WallMillis{INT64_MAX};
  if (const std::optional<Restore>& restore = world_.store.identity().last_restore) {
    const auto epochs = offsets.epochs();
    const auto first = std::ranges::lower_bound(epochs, restore->epoch, {}, &disklog::EpochStart::epoch);
    if (first != epochs.end() && first->epoch == leap.epoch) {
      search.recovered_at = restore->at;
      search.rewind = world_.store.identity().rewind;
    }
  }
  if (!is_recent(search.recovered_at)) search.stage = Search::Stage::over;
  return search;
}

bool Holes::is_recent(WallMillis recovered_at) const {
  return environment_.wall.value() - recovered_at.value() <= hole_named_for_ms;
}

void Holes::advance(Partition& offsets, Search& search) {
  for (int reads = 0; reads < hole_reads_per_tick; ++reads) {
    search.next = std::max(search.next, offsets.log_start());
    if (search.stage == Search::Stage::reading && search.next >= search.leap.start) find_holes(search);
    const Offset until = search.stage == Search::Stage::following ? offsets.committed() : search.leap.start;
    if (search.next >= until) return write_notes(offsets, search);
    const auto next = log_.replay_some(offsets, search.next, until, [&](const ReplayedRecord& stored) -> Status {
      take(search, stored);
      return Ok{};
    });
    if (!next) return;  // The coordinator reports a damaged log.
    search.next = *next;
  }
}

void Holes::take(Search& search, const ReplayedRecord& stored) const {
  if (stored.marker) return search.readers.end_transaction(stored.producer, stored.marker->commit);
  if (group::is_hole_key(stored.key)) {
    const group::HoleNote note = group::decode_hole(stored.key, stored.value);
    search.noted.erase(note.group);
    if (note.hole) search.noted[note.group] = *note.hole;
    // A commit just before our own note may have ended its hole.
    if (stored.offset < search.written_end) return;
    search.holes.erase(note.group);
    if (note.hole) search.holes[note.group] = *note.hole;
    return;
  }
  const char* ignored = "";
  const auto record = group::decode(stored.key, stored.value, ignored);
  const auto* const offset = record ? std::get_if<group::OffsetRecord>(&*record) : nullptr;
  if (offset == nullptr) return;
  if (search.stage == Search::Stage::reading) search.readers.add(*offset, stored.producer);
  const auto found = search.holes.find(offset->key.group);
  if (found != search.holes.end() && moves_back(found->second, *offset, stored.producer != no_producer))
    search.holes.erase(found);
}

void Holes::find_holes(Search& search) const {
  for (const auto& [name, reader] : search.readers.all()) {
    const bool in_transactions = search.decided_until && reader.transacted_at > *search.decided_until;
    const bool is_plain = search.rewind && reader.is_plain(name) && reader.committed_at > search.rewind->moment;
    if ((!in_transactions && !is_plain) || reader.checks_results()) continue;
    group::Hole hole{search.recovered_at,
                     in_transactions ? *search.decided_until : search.rewind->moment,
                     in_transactions ? reader.transacted_at : reader.committed_at,
                     in_transactions,
                     topics_behind(search, reader, in_transactions),
                     {}};
    if (hole.topics.empty()) continue;
    for (const auto& [place, position] : reader.positions)
      if (hole.positions.size() < hole_positions_max)
        hole.positions.push_back({place.first, place.second, position.offset});
    if (const auto earlier = search.holes.find(name); earlier != search.holes.end())
      hole.since = std::min(hole.since, earlier->second.since);
    search.holes[name] = std::move(hole);
  }
  search.readers = {};
  search.stage = Search::Stage::following;
}

// What the log refuses is written in a later tick.
void Holes::write_notes(Partition& offsets, Search& search) {
  std::erase_if(search.holes, [this](const auto& each) { return !is_recent(each.second.recovered_at); });
  if (search.holes.empty() && search.noted.empty()) search.stage = Search::Stage::over;
  if (search.written_end > search.next) return;
  std::vector<group::HoleNote> changes;
  for (const auto& [name, hole] : search.holes)
    if (const auto noted = search.noted.find(name); noted == search.noted.end() || noted->second != hole)
      changes.push_back({name, hole});
  for (const auto& [name, hole] : search.noted)
    if (!search.holes.contains(name)) changes.push_back({name, std::nullopt});
  for (const group::HoleNote& note : changes) {
    group::EncodedRecord encoded = group::encode_hole(note);
    const LogRecord logged{std::move(encoded.key), std::move(encoded.value)};
    if (log_.append(offsets, {&logged, 1}, environment_.wall).error != 0) return;
    search.written_end = offsets.end();
  }
}

// The broker itself lowers an offset to the end of its partition (RestoredOffsets), which fills no hole. A group with
// transactions commits the same offset without one only if an operator dismisses the hole.
bool Holes::moves_back(const group::Hole& hole, const group::OffsetRecord& record, bool in_transaction) const {
  const auto before = std::ranges::find_if(hole.positions, [&record](const group::Hole::Position& each) {
    return each.partition == record.key.partition && each.topic == record.key.topic;
  });
  if (before == hole.positions.end()) return false;
  if (!record.value) return true;
  const Offset was = before->offset, now = record.value->offset;
  const Partition* const input = world_.find(record.key.topic, record.key.partition);
  const disklog::EpochStart* const leap = input != nullptr ? recovery_of(*input) : nullptr;
  if (leap != nullptr && leap->start < was) return now < leap->start;
  return now < was || (now == was && hole.in_transactions && !in_transaction);
}

// Each partition is uploaded at its own pace, and only a restore aborts the transactions that the bucket held in part.
// A leap with several voters comes from `recover together`.
bool Holes::may_be_behind(const Search& search, const Topic& topic, bool in_transactions) const {
  if (!in_transactions) {
    for (std::int32_t index = 0; index < topic.partitions; ++index)
      if (const Partition* const here = environment_.whole_replica({topic.id, PartitionIndex{index}}))
        if (has_known_writers(*here)) return false;
    return true;
  }
  if (!is_uploaded(topic.config) || search.leap.voters.size() > 1) return true;
  return search.rewind &&
         (!search.rewind->aborted_torn_transactions || search.rewind->kept_as_in_file.contains(topic.name));
}

std::string Holes::topics_behind(const Search& search, const group::GroupReader& reader, bool in_transactions) const {
  std::vector<std::string> names;
  for (const auto& [name, topic] : world_.controller.topics()) {
    if (name.starts_with("__") || name.starts_with("edgelog.") || reader.reads(name)) continue;
    if (!reader.results.empty() && name != reader.results) continue;
    if (may_be_behind(search, topic, in_transactions)) names.push_back(name);
  }
  const std::size_t more = names.size() - std::min(names.size(), hole_topics_named_max);
  names.resize(names.size() - more);
  if (more > 0) names.push_back(fmt::format("{} more", more));
  return fmt::format("{}", fmt::join(names, ", "));
}

std::vector<std::string> Holes::problems() const {
  std::vector<std::string> sentences;
  for (const auto& [index, search] : searches_) {
    if (search.stage != Search::Stage::following) continue;
    for (const auto& [name, hole] : search.holes)
      sentences.push_back(fmt::format(
          "{} {:?} continues from {}, but {} {} may be missing in {}.", wire::hole_problem,
          name.substr(0, hole_group_bytes_max), text::format_iso8601(hole.until),
          hole.in_transactions ? "what it wrote" : "anything that it wrote",
          hole.since.value() > 0 ? "since " + text::format_iso8601(hole.since) : "until then", hole.topics));
  }
  return sentences;
}

}  // namespace edgelog::broker
