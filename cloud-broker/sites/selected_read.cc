#include "cloud-broker/sites/selected_read.h"

#include <algorithm>

namespace edgelog::broker::site_index {
namespace {

// A batch costs 1. Together they keep a read to a millisecond or two, so that producers do not wait behind it.
constexpr std::size_t read_cost_max = 512, list_cost = 3;
constexpr std::size_t read_loads_max = 64;
// Up to this distance between batches, one question to the page cache about all is cheaper than one for each.
constexpr std::uint64_t near_bytes = 32 << 10;
// Reading one batch by itself costs about as much as sending so many bytes of the segment.
constexpr std::uint64_t batch_cost_bytes = 1 << 10;
constexpr std::size_t dense_hits_min = 64;
// Passing fewer offsets is not worth a round trip.
constexpr std::int64_t passed_offsets_min = 1'024;

bool are_dense(std::span<const Hit> hits) {
  return hits.size() >= dense_hits_min && hits.back().position - hits.front().position < hits.size() * batch_cost_bytes;
}

}  // namespace

SelectedRead::SelectedRead(PartitionLog& log, SiteFetch fetch, WarmReads& reads)
    : log_(log), fetch_(std::move(fetch)), reads_(reads), result_{0, {}, fetch_.from} {
  std::ranges::sort(fetch_.tags);
}

bool SelectedRead::take_from(const Segment& segment, SegmentSites& index) {
  const Offset limit = std::min({fetch_.limit, index.end(), segment.info.end});
  while (result_.next < limit) {
    const Chunk& chunk = index.chunk_at(result_.next);
    const Offset end = std::min(chunk.end, limit);
    const Task task = chunk.times.meets(fetch_.period) ? Task::search : Task::pass;
    if (end <= result_.next || (task_ != Task::undecided && task_ != task)) return false;
    task_ = task;
    if (task == Task::search && !search_chunk(segment, index, limit)) return false;
    result_.next = std::max(result_.next, end);
  }
  return result_.next >= segment.info.end && result_.next < fetch_.limit;
}

// It stops where most batches are wanted. A read that has got no further by then becomes an ordinary one (S5).
bool SelectedRead::search_chunk(const Segment& segment, SegmentSites& index, Offset limit) {
  if (fetch_.tags.empty() || cost_ >= read_cost_max) return false;
  cost_ += list_cost * lists_for(fetch_.tags).size();
  if (!index.find(result_.next, fetch_.tags, reads_, hits_)) return false;
  const std::uint64_t disk_bytes = log_.disk_bytes(segment);
  std::erase_if(hits_, [&](const Hit& hit) { return hit.base >= limit || hit.position >= disk_bytes; });
  if (hits_.empty()) return true;
  for (Hit& hit : hits_) hit.bytes_max = std::min(hit.bytes_max, disk_bytes - hit.position);
  if (!std::ranges::is_sorted(hits_, {}, &Hit::position)) std::ranges::sort(hits_, {}, &Hit::position);
  hits_.erase(std::unique(hits_.begin(), hits_.end()), hits_.end());
  // The last batch that begins before the read may reach into it.
  auto first = std::ranges::upper_bound(hits_, result_.next, {}, &Hit::base);
  if (first != hits_.begin()) --first;
  const std::span<const Hit> ahead(first, hits_.end());
  if (!are_dense(ahead)) return take_hits(segment, ahead);
  if (first->base >= result_.next + passed_offsets_min) result_.next = first->base;
  return false;
}

bool SelectedRead::take_hits(const Segment& segment, std::span<const Hit> hits) {
  const auto file = log_.file(segment);
  if (!file) return false;
  const std::uint64_t span = hits.back().position + hits.back().bytes_max - hits.front().position;
  const bool all_cached = span <= hits.size() * near_bytes && reads_.cached(*file, hits.front().position, span);
  for (const Hit& hit : hits) {
    if (reads_.loads() == 0) result_.next = std::max(result_.next, hit.base);
    if (++cost_ > read_cost_max || reads_.loads() == read_loads_max) return false;
    // Once one batch is missing, the loop only has the following ones loaded as well.
    if (!all_cached) reads_.ready(*file, hit.position, std::min(hit.bytes_max, indexed_batch_bytes_max));
    if (reads_.loads() == 0 && !take_batch(*file, hit)) return false;
  }
  return reads_.loads() == 0;
}

// A batch that is too large or fails a check ends this read, and is the first of an ordinary one.
bool SelectedRead::take_batch(port::FileId file, const Hit& hit) {
  Buffer bytes(hit.bytes_max > indexed_batch_bytes_max ? record::header_bytes : hit.bytes_max);
  const auto header = reads_.read(file, hit.position, bytes) ? record::parse_header(bytes) : std::nullopt;
  if (!header || !disklog::misfit(*header, hit.base, false).empty()) return false;
  if (hit.base < result_.next && header->next_offset() <= result_.next) return true;
  if (header->total_bytes() > bytes.size()) return false;
  bytes.resize(header->total_bytes());
  if (!result_.batches.empty() && result_.batches.size() + bytes.size() > fetch_.bytes_max) return false;
  if (record::compute_crc(bytes) != header->crc || log_.epoch_at(hit.base) != header->leader_epoch) return false;
  append(result_.batches, bytes);
  result_.next = header->next_offset();
  return true;
}

}  // namespace edgelog::broker::site_index
