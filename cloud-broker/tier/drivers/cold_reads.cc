#include "cloud-broker/tier/drivers/cold_reads.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "common/record/check.h"
#include "common/wire/errors.h"

namespace edgelog::broker::tier {

namespace {

// A reader that has only just come may want a single record.
constexpr int first_blocks_ahead = 3, sequential_blocks_ahead = 14;
constexpr std::size_t records_bytes_max = 256U << 20;
constexpr std::int16_t cold_read_error = code(wire::ErrorCode::kafka_storage_error);

// The first record in [from, to) with that timestamp or a later one.
TimedOffset find_record(Bytes batches, std::int64_t timestamp, std::pair<Offset, Offset> range,
                        record::Scratch& scratch) {
  while (const auto batch = record::next_batch(batches)) {
    const record::BatchHeader header = *record::parse_header(*batch);
    if (header.max_timestamp < timestamp) continue;
    auto reader = record::open_records(*batch, header, scratch, records_bytes_max);
    for (record::RecordView view; reader && reader->next(view);) {
      const Offset at = header.base_offset + view.offset_delta;
      const std::int64_t time = header.has(record::attribute::log_append_time)
                                    ? header.max_timestamp
                                    : header.base_timestamp + view.timestamp_delta;
      if (at >= range.first && at < range.second && time >= timestamp) return {0, at, time, header.leader_epoch};
    }
  }
  return {};
}

}  // namespace

ColdReads::ColdReads(Environment& environment, std::function<void(const PartitionId&)> wake)
    : environment_(environment), wake_(std::move(wake)), cache_(environment, [this](const PartitionId& partition) {
        if (waiting_.erase(partition) > 0) wake_(partition);
      }) {}

ColdRead ColdReads::read(const Partition& partition, const ColdFetch& fetch) {
  ColdRead read{{0, {}, fetch.from}, {}};
  Buffer& out = read.found.batches;
  const auto take = [&](Bytes batches, const Footer& footer, Offset end) {
    const Offset from = read.found.next;
    Bytes rest = batches;
    std::size_t taken = 0;
    while (const auto batch = record::next_batch(rest)) {
      const bool is_first = out.empty() && taken == 0;
      if (out.size() + taken + batch->size() > fetch.bytes_max && !(is_first && fetch.at_least_one)) break;
      taken += batch->size();
      read.found.next = record::parse_header(*batch)->next_offset();
    }
    append(out, batches.first(taken));
    if (taken == batches.size()) read.found.next = end;
    for (const AbortedRange& range : footer.aborted_between(from, read.found.next)) {
      const auto is_same = [&](const AbortedRange& known) {
        return known.marker == range.marker && known.producer == range.producer;
      };
      if (range.first >= from || std::ranges::none_of(read.aborted, is_same)) read.aborted.push_back(range);
    }
    return taken == batches.size() ? Step::next : Step::done;
  };
  Walk blocks{partition.id(), fetch.from, fetch.limit, [](Offset, Offset, std::int64_t) { return true; }, take};
  blocks.reads_ahead = true;
  blocks.period = fetch.period;
  // What precedes a failure is served first. Out of range would reset the consumer.
  if (walk(partition, blocks) == Step::failed && out.empty()) return {{.error = cold_read_error}, {}};
  ASSERT(read.found.next >= fetch.from);               // T3
  ASSERT(out.empty() || blocks.passed == fetch.from);  // T3
  read.found.next = std::max(read.found.next, blocks.passed);
  std::ranges::stable_sort(read.aborted, {}, &AbortedRange::first);
  return read;
}

std::optional<TimedOffset> ColdReads::offset_for_time(const Partition& partition, std::int64_t timestamp,
                                                      Offset limit) {
  TimedOffset found;
  Walk blocks{partition.id(), partition.log_start(), limit,
              [timestamp](Offset, Offset, std::int64_t largest) { return largest >= timestamp; },
              [&](Bytes batches, const Footer&, Offset end) {
                found = find_record(batches, timestamp, {partition.log_start(), end}, scratch_);
                return found.offset.value() >= 0 ? Step::done : Step::next;
              }};
  const Step outcome = walk(partition, blocks);
  if (outcome == Step::waits) return std::nullopt;
  return outcome == Step::failed ? TimedOffset{.error = cold_read_error} : found;
}

// Only what the bounds cut has to be loaded.
std::optional<TimedOffset> ColdReads::max_timestamp(const Partition& partition, Offset limit) {
  TimedOffset found;
  const Offset from = partition.log_start(), to = std::min(limit, partition.local_start());
  const auto enters = [&](Offset base, Offset end, std::int64_t largest) {
    if (base >= from && end <= to) found.timestamp = std::max(found.timestamp, largest);
    return largest > found.timestamp;
  };
  Walk blocks{partition.id(), from, to, enters, [&](Bytes batches, const Footer&, Offset) {
                while (const auto batch = record::next_batch(batches))
                  found.timestamp = std::max(found.timestamp, record::parse_header(*batch)->max_timestamp);
                return Step::next;
              }};
  const Step outcome = walk(partition, blocks);
  if (outcome == Step::waits) return std::nullopt;
  return outcome == Step::failed ? TimedOffset{.error = cold_read_error} : found;
}

ColdReads::Step ColdReads::walk(const Partition& partition, Walk& walk) {
  walk.to = std::min(walk.to, partition.local_start());
  if (walk.from >= walk.to) return Step::done;
  // After a start or an election, this broker's metadata may be a moment behind. Clients try again.
  const Tier* const tier = environment_.tier(walk.partition);
  const Offset end = tier == nullptr || tier->whole ? walk.from : agreed_end(*tier, partition.epochs());
  const Offset wanted_end = std::exchange(walk.to, std::min(walk.to, end));
  const std::string nowhere = "they are not on this broker's disk, and the metadata does not name them in the bucket";
  if (walk.from >= end) return fail(walk.partition, walk.from, wanted_end, nowhere);
  if (walk.from < tier->start) return Step::waits;  // log start is about to move

  const auto manifest = cache_.manifest(walk.partition, tier->manifest, Need::now);
  if (!manifest.value)
    missing(walk, walk.from, walk.to, manifest.overdue);
  else if (walk_entries(walk, *manifest.value, walk.to) && !walk.ahead && walk.to < wanted_end)
    return fail(walk.partition, walk.to, wanted_end, nowhere);
  return walk.outcome;
}

// False: the walk is over.
bool ColdReads::walk_entries(Walk& walk, const Manifest& manifest, Offset to) {
  auto entry = std::ranges::upper_bound(manifest.entries, walk.from, {}, &Entry::end);
  for (; entry != manifest.entries.end() && entry->base < to; ++entry) {
    if (!walk.enters(entry->base, entry->end, entry->max_timestamp)) continue;
    const Need need = walk.ahead ? Need::ahead : Need::now;
    const Offset end = std::min(to, entry->end);
    bool goes_on = false;
    if (entry->page) {
      const auto page = cache_.manifest(walk.partition, entry->key, need);
      goes_on = page.value ? walk_entries(walk, *page.value, end) : missing(walk, entry->base, end, page.overdue);
    } else {
      const auto footer = cache_.footer(walk.partition, *entry, need);
      goes_on = footer.value ? walk_blocks(walk, *footer.value, end) : missing(walk, entry->base, end, footer.overdue);
    }
    if (!goes_on) return false;
  }
  return true;
}

bool ColdReads::walk_blocks(Walk& walk, const Footer& footer, Offset to) {
  auto block = std::ranges::upper_bound(footer.blocks, walk.from, {}, &Block::end);
  for (; block != footer.blocks.end() && block->base < to; ++block) {
    if (!walk.enters(block->base, block->end, block->max_timestamp)) continue;
    const Offset end = std::min(to, block->end);
    const bool is_needed = !walk.period.has_end() || footer.may_meet(*block, walk.period);
    if (!(is_needed ? load_block(walk, footer, *block, end) : pass_block(walk, *block, end))) return false;
  }
  return true;
}

// A walk either passes blocks or visits them, so an answer with batches leaves out no transaction marker.
bool ColdReads::load_block(Walk& walk, const Footer& footer, const Block& block, Offset end) {
  if (walk.passed > walk.from) return false;
  const auto found = cache_.block(walk.partition, footer.key, block, walk.ahead ? Need::ahead : Need::now);
  if (walk.ahead || !found.value) return missing(walk, block.base, end, found.overdue);
  walk.sequential = walk.sequential || found.read_ahead;
  const Step step = walk.visit(batches_between(*found.value, walk.from, end), footer, end);
  return step == Step::next || stop(walk, step);
}

bool ColdReads::pass_block(Walk& walk, const Block& block, Offset end) {
  if (walk.ahead || block.base > walk.passed) return false;
  walk.passed = end;
  walk.sequential = true;  // The next footers are loaded side by side.
  return true;
}

// True: the walk goes on, but only to load ahead.
bool ColdReads::stop(Walk& walk, Step outcome) {
  walk.outcome = outcome;
  walk.ahead = walk.sequential ? sequential_blocks_ahead : first_blocks_ahead;
  return walk.reads_ahead;
}

bool ColdReads::missing(Walk& walk, Offset base, Offset end, const std::string& overdue) {
  if (walk.ahead) return --*walk.ahead > 0;
  waiting_.insert(walk.partition);
  return stop(walk, overdue.empty() ? Step::waits : fail(walk.partition, base, end, overdue));
}

ColdReads::Step ColdReads::fail(const PartitionId& partition, Offset base, Offset end, const std::string& why) {
  const auto [problem, is_new] = problems_.try_emplace(partition);
  problem->second = {fmt::format("Consumers wait for offsets {} to {} of {}: {}.", base.value(), end.value() - 1,
                                 environment_.name(partition), why),
                     environment_.now + environment_.settings.read_timeout};
  if (is_new) LOG(warning, "{}", problem->second.text);
  return Step::failed;
}

// Those who wait ask again, which retries what has failed.
void ColdReads::tick() {
  cache_.tick();
  std::erase_if(problems_, [this](const auto& each) { return each.second.until <= environment_.now; });
  for (const PartitionId& partition : std::exchange(waiting_, {})) wake_(partition);
}

std::vector<std::string> ColdReads::problems() const {
  std::vector<std::string> texts;
  for (const auto& [partition, problem] : problems_) texts.push_back(problem.text);
  return texts;
}

}  // namespace edgelog::broker::tier
