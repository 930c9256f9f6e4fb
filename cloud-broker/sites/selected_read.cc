#include "cloud-broker/sites/selected_read.h"

#include <algorithm>

namespace edgelog::broker::site_index {
namespace {

// A batch costs 1. Together they keep a read to a millisecond or two, so that producers do not wait behind it.
constexpr std::size_t read_cost_max = 512, list_cost = 3;
constexpr std::size_t read_loads_max = 64;
// Up to this distance between batches, one question to the page cache about all is cheaper than one for each.
constexpr std::uint64_t near_bytes = 32 << 10;

}  // namespace

SelectedRead::SelectedRead(PartitionLog& log, SiteFetch fetch, WarmReads& reads)
    : log_(log), fetch_(std::move(fetch)), reads_(reads), result_{0, {}, fetch_.from} {
  std::ranges::sort(fetch_.tags);
}

bool SelectedRead::take_from(const Segment& segment, SegmentSites& index) {
  const Offset limit = std::min({fetch_.limit, index.end(), segment.info.end});
  for (std::vector<Hit> hits; result_.next < limit;) {
    if (cost_ >= read_cost_max) return false;
    cost_ += list_cost * lists_for(fetch_.tags).size();
    const auto chunk_end = index.find(result_.next, fetch_.tags, reads_, hits);
    if (!chunk_end) return false;
    std::erase_if(hits, [&](const Hit& hit) { return hit.base >= limit || hit.position >= log_.disk_bytes(segment); });
    for (Hit& hit : hits) hit.bytes_max = std::min(hit.bytes_max, log_.disk_bytes(segment) - hit.position);
    std::ranges::sort(hits, {}, &Hit::position);
    hits.erase(std::unique(hits.begin(), hits.end()), hits.end());
    // The last batch that begins before the read may reach into it.
    auto first = std::ranges::upper_bound(hits, result_.next, {}, &Hit::base);
    if (first != hits.begin()) --first;
    if (first != hits.end() && !take_hits(segment, {first, hits.end()})) return false;
    result_.next = std::max(result_.next, std::min(*chunk_end, limit));
  }
  return result_.next >= segment.info.end && result_.next < fetch_.limit;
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
