#include "cloud-broker/server/tiering/holes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cloud-broker/partition/leaps.h"
#include "common/record/check.h"
#include "common/text/iso8601.h"
#include "common/wire/operator_configs.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::broker {
namespace {

constexpr std::int64_t hole_named_for_ms = 7 * 86'400'000LL;
constexpr int hole_reads_per_tick = 4;  // of a megabyte each
constexpr std::size_t hole_topics_named_max = 5, hole_group_bytes_max = 200;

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

}  // namespace

void Holes::tick() {
  const Topic* const topic = world_.controller.find(offsets_topic);
  if (topic == nullptr || world_.controller.find(wire::transaction_topic_id) == nullptr) return;
  for (std::int32_t index = 0; index < topic->partitions; ++index) {
    const PartitionId id{topic->id, PartitionIndex{index}};
    Partition* const offsets = environment_.tier(id) != nullptr ? environment_.led_replica(id) : nullptr;
    const disklog::EpochStart* const leap = offsets != nullptr ? last_leap(offsets->epochs()) : nullptr;
    if (leap == nullptr) {
      searches_.erase(index);
      continue;
    }
    Search& search = searches_.try_emplace(index, Search{*leap}).first->second;
    if (search.leap.epoch != leap->epoch) search = Search{*leap};
    if (search.stage != Search::Stage::over) advance(*offsets, search);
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

// False: there is nothing to read, or not yet.
bool Holes::begin(Partition& offsets, Search& search) {
  search.decided_until = decided_until();
  if (!search.decided_until) return false;
  search.next = offsets.log_start();
  const auto last = time_of_batch(offsets, search.leap.start + -1);
  if (last && *last <= *search.decided_until) search.stage = Search::Stage::over;
  return search.stage != Search::Stage::over;
}

void Holes::advance(Partition& offsets, Search& search) {
  const auto end = [&search] { search = {.leap = search.leap, .stage = Search::Stage::over}; };
  if (!search.resumed_at) search.resumed_at = time_of_batch(offsets, search.leap.start).value_or(environment_.wall);
  if (environment_.wall.value() - search.resumed_at->value() > hole_named_for_ms) return end();
  if (!search.decided_until && !begin(offsets, search)) return;
  for (int reads = 0; reads < hole_reads_per_tick; ++reads) {
    if (search.stage == Search::Stage::reading && search.next >= search.leap.start) {
      for (const auto& [name, reader] : search.readers.all())
        if (reader.transacted_at > *search.decided_until && !reader.checks_results()) search.ahead[name] = reader;
      search.readers = {};
      search.stage = Search::Stage::following;
    }
    const bool follows = search.stage == Search::Stage::following;
    if (follows && search.ahead.empty()) return end();
    const Offset until = follows ? offsets.committed() : search.leap.start;
    search.next = std::max(search.next, offsets.log_start());
    if (follows && search.next >= until) return;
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
  const char* ignored = "";
  const auto record = group::decode(stored.key, stored.value, ignored);
  const auto* const offset = record ? std::get_if<group::OffsetRecord>(&*record) : nullptr;
  if (offset == nullptr) return;
  if (search.stage == Search::Stage::reading) return search.readers.add(*offset, stored.producer);
  const auto found = search.ahead.find(offset->key.group);
  if (found != search.ahead.end() && moves_back(found->second, *offset, stored.producer != no_producer))
    search.ahead.erase(found);
}

// The broker itself lowers an offset to the end of its partition (RestoredOffsets), which fills no hole.
bool Holes::moves_back(const group::GroupReader& reader, const group::OffsetRecord& record, bool in_transaction) const {
  const auto before = reader.positions.find({record.key.topic, record.key.partition});
  if (before == reader.positions.end()) return false;
  if (!record.value) return true;
  const Offset was = before->second.offset, now = record.value->offset;
  const Partition* const input = world_.find(record.key.topic, record.key.partition);
  const disklog::EpochStart* const leap = input != nullptr ? recovery_of(*input) : nullptr;
  if (leap != nullptr && leap->start < was) return now < leap->start;
  return now < was || (now == was && !in_transaction);
}

// A restore, which leaves one voter, has aborted the transactions that the bucket held in part. `recover together` has
// not, so there an uploaded topic may be behind too.
std::vector<std::string> Holes::topics_behind(const Search& search, const group::GroupReader& reader) const {
  std::vector<std::string> names;
  for (const auto& [name, topic] : world_.controller.topics()) {
    if (name.starts_with("__") || name.starts_with("edgelog.") || reader.reads(name)) continue;
    if (!reader.results.empty() && name != reader.results) continue;
    if (!is_uploaded(topic.config) || search.leap.voters.size() > 1) names.push_back(name);
  }
  if (names.size() <= hole_topics_named_max) return names;
  const std::size_t more = names.size() - hole_topics_named_max;
  names.resize(hole_topics_named_max);
  names.push_back(fmt::format("{} more", more));
  return names;
}

std::vector<std::string> Holes::problems() const {
  std::vector<std::string> sentences;
  for (const auto& [index, search] : searches_) {
    for (const auto& [name, reader] : search.ahead) {
      const std::vector<std::string> topics = topics_behind(search, reader);
      if (topics.empty()) continue;
      const bool has_start = search.decided_until->value() > 0;
      sentences.push_back(fmt::format(
          "{} {:?} continues from {}, but what it wrote {} may be missing in {}.", wire::hole_problem,
          name.substr(0, hole_group_bytes_max), text::format_iso8601(reader.transacted_at),
          has_start ? "since " + text::format_iso8601(*search.decided_until) : "until then", fmt::join(topics, ", ")));
    }
  }
  return sentences;
}

}  // namespace edgelog::broker
