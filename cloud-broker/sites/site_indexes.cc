#include "cloud-broker/sites/site_indexes.h"

#include <algorithm>
#include <map>
#include <set>

#include "cloud-broker/log/site_index_name.h"
#include "cloud-broker/sites/selected_read.h"

namespace edgelog::broker {
namespace {

using site_index::SegmentSites;
using site_index::WarmReads;

constexpr Duration sweep_interval = seconds(3), step_interval = milliseconds(2);
constexpr int step_waits_max = 4;  // where memory is so short that nothing stays cached

struct PartitionSites {
  bool wanted = false;                                       // Agents write to it, or somebody has selected from it.
  std::size_t producers = 0;                                 // when it was last searched for agents
  std::map<disklog::FileCache::Key, SegmentSites> segments;  // A segment that is rewritten gets a new key.
  std::set<disklog::FileCache::Key> resting;                 // until the next sweep
};

bool is_indexable(const PartitionLog& log) {
  return log.damage().empty() && !log.truncating() && !log.settings().cleanup_compact &&
         log.size_bytes() >= disklog::site_indexed_bytes_min;
}

bool has_agents(const Producers& producers) {
  constexpr std::size_t searched_max = 1'000;
  return producers.size() > searched_max || producers.handed_out().size() < producers.size();
}

void drop_vanished(const PartitionLog& log, PartitionSites& known) {
  std::set<disklog::FileCache::Key> present;
  for (const Segment& segment : log.segments()) present.insert(segment.key);
  for (auto& [key, index] : known.segments)
    if (!present.contains(key)) index.discard();
  std::erase_if(known.segments, [&](const auto& entry) { return !present.contains(entry.first); });
}

}  // namespace

struct SiteIndexes::State {
  State(port::Disk& its_disk, Store& its_store) : disk(its_disk), store(its_store) {}

  // Null if the segment is too small for one.
  SegmentSites* index_of(const PartitionLog& log, const Segment& segment) {
    if (segment.info.size < disklog::site_indexed_bytes_min) return nullptr;
    return &partitions[log.id()].segments.try_emplace(segment.key, disk, log, segment).first->second;
  }

  // The newest comes first, since most readers want recent events.
  const Segment* next_to_index(const PartitionLog& log) {
    if (!is_indexable(log) || store.full()) return nullptr;
    for (auto segment = log.segments().rbegin(); segment != log.segments().rend(); ++segment) {
      const SegmentSites* const index = index_of(log, *segment);
      if (index != nullptr && index->is_behind(log, *segment) && !partitions[log.id()].resting.contains(segment->key))
        return &*segment;
    }
    return nullptr;
  }

  void sweep() {
    std::erase_if(partitions, [this](const auto& entry) { return store.find(entry.first) == nullptr; });
    for (Partition* const partition : store.all()) {
      const PartitionLog& log = partition->log();
      if (!is_indexable(log) && !partitions.contains(log.id())) continue;
      PartitionSites& known = partitions[log.id()];
      if (!known.wanted && std::exchange(known.producers, log.producers().size()) != log.producers().size())
        known.wanted = has_agents(log.producers());
      if (!known.wanted) continue;
      drop_vanished(log, known);
      known.resting.clear();
      if (next_to_index(log) != nullptr) behind.insert(log.id());
    }
  }

  // The partitions take turns.
  void step() {
    const auto next = waits > 0 ? behind.lower_bound(stepped) : behind.upper_bound(stepped);
    stepped = next == behind.end() ? *behind.begin() : *next;
    Partition* const partition = store.find(stepped);
    const Segment* const segment = partition != nullptr ? next_to_index(partition->log()) : nullptr;
    if (segment == nullptr) return void(behind.erase(stepped));
    PartitionLog& log = partition->log();
    SegmentSites& index = *index_of(log, *segment);
    WarmReads reads(disk, [flag = loading] { *flag = false; });
    const bool advanced = index.extend(log, *segment, reads, scratch);
    *loading = reads.loads() > 0;
    waits = *loading && waits < step_waits_max ? waits + 1 : 0;
    // A segment rests after a failure. One that has caught up does too, or a steady trickle would keep the older ones
    // waiting.
    if (advanced ? !index.is_behind(log, *segment) : waits == 0) partitions[stepped].resting.insert(segment->key);
  }

  port::Disk& disk;
  Store& store;
  record::Scratch scratch;
  std::map<PartitionId, PartitionSites> partitions;
  std::set<PartitionId> behind;
  PartitionId stepped;
  std::shared_ptr<bool> loading = std::make_shared<bool>(false);  // The next step waits for the disk.
  int waits = 0;                                                  // in a row
  Instant next_sweep{}, next_step{};
};

SiteIndexes::SiteIndexes(port::Disk& disk, Store& store) : state_(std::make_unique<State>(disk, store)) {}
SiteIndexes::~SiteIndexes() = default;

void SiteIndexes::tick(Instant now) {
  State& state = *state_;
  if (now >= state.next_sweep) {
    state.next_sweep = now + sweep_interval;
    state.sweep();
  }
  if (now < deadline()) return;
  state.next_step = now + step_interval;
  if (!*state.loading) state.step();
}

Instant SiteIndexes::deadline() const { return state_->behind.empty() ? never : state_->next_step; }

SiteIndexes::Selected SiteIndexes::read(Partition& partition, const sites::Selection& selection, Offset from,
                                        std::size_t bytes_max, const std::function<void()>& loaded) {
  State& state = *state_;
  PartitionLog& log = partition.log();
  if (!is_indexable(log) || from < log.local_start() || from >= selection.end) return {};
  state.partitions[log.id()].wanted = true;
  const auto waits = std::make_shared<bool>(false);
  const std::function<void()> resume = [waits, loaded] {
    if (*waits) loaded();
  };
  WarmReads reads(state.disk, loaded ? resume : nullptr);
  site_index::SelectedRead selected(log, {selection.tags, from, selection.end, bytes_max, selection.period}, reads);
  bool may_extend = !state.store.full();
  for (const Segment& segment : log.segments()) {
    if (segment.info.end <= from) continue;
    SegmentSites* const index = state.index_of(log, segment);
    if (index == nullptr) break;
    if (index->end() <= selected.result().next && index->is_behind(log, segment) && std::exchange(may_extend, false)) {
      state.behind.insert(log.id());
      index->extend(log, segment, reads, state.scratch);
    }
    if (!selected.take_from(segment, *index)) break;
  }
  if (selected.result().next > from) return {std::move(selected.result())};
  *waits = reads.loads() > 0;
  return {std::nullopt, *waits};
}

}  // namespace edgelog::broker
