// A partition remembers a bounded number of aborted transactions. Older ones are found in the log itself, when somebody
// reads there: from the first batch that is asked for, up to the markers of the transactions that it meets.
#include <fmt/format.h>

#include <algorithm>

#include "cloud-broker/partition/partition_log.h"

namespace edgelog::broker {

namespace {

constexpr std::size_t long_transactions_max = 256;

// Follows the transactions that have records below `to`.
class AbortSearch {
 public:
  AbortSearch(Offset to, const PartitionLog& log, std::list<EndedTransaction>& long_ones)
      : to_(to), settled_(log.settled()), long_ones_(long_ones) {}

  bool is_over(Offset at) const { return at >= to_ && open_.empty(); }
  void see_records(const record::BatchHeader& batch) {
    if (batch.base_offset >= to_ || !batch.transactional() || batch.count == 0 || known_.contains(batch.producer_id))
      return;
    const auto ended = std::ranges::find_if(long_ones_, [&](const EndedTransaction& each) {
      const AbortedRange& range = each.range;
      return range.producer == batch.producer_id && range.first <= batch.base_offset &&
             batch.base_offset < range.marker;
    });
    if (ended == long_ones_.end()) return void(open_.try_emplace(batch.producer_id, batch.base_offset));
    known_.insert(batch.producer_id);
    if (!ended->committed) found.push_back(ended->range);
  }
  void see_marker(Offset at, const record::TransactionMarker& marker) {
    known_.erase(marker.producer);
    const auto begun = open_.extract(marker.producer);
    if (begun.empty()) return;
    const AbortedRange range{marker.producer, begun.mapped(), at, begun.mapped()};
    if (!marker.commit) found.push_back(range);
    if (at < to_ || at >= settled_) return;
    // The reader's next fetches will meet it again, and no truncation can change its outcome.
    long_ones_.push_back({range, marker.commit});
    if (long_ones_.size() > long_transactions_max) long_ones_.pop_front();
  }

  std::vector<AbortedRange> found;

 private:
  Offset to_, settled_;
  std::list<EndedTransaction>& long_ones_;
  std::map<ProducerId, Offset> open_;  // to the first offset that was seen
  std::set<ProducerId> known_;         // in one of `long_ones_`
};

}  // namespace

Result<std::vector<AbortedRange>> PartitionLog::aborted(Offset from, Offset to) {
  forget_aborted();
  const Transactions& transactions = producers_.transactions();
  std::vector<AbortedRange> ranges = transactions.aborted(from, to);
  from = std::max({from, local_start(), compacted_through_});
  if (transactions.aborted_count() < context_.config.aborted_ranges_max || from >= to ||
      from >= transactions.oldest_abort())
    return ranges;
  const auto older = search_aborted(from, to, transactions.oldest_abort());
  if (!older) {
    failed(older.error());
    return older;
  }
  ranges.insert(ranges.end(), older->begin(), older->end());
  std::ranges::sort(ranges, {}, &AbortedRange::first);
  return ranges;
}

// Those with records in [from, to) and a marker below `until`.
Result<std::vector<AbortedRange>> PartitionLog::search_aborted(Offset from, Offset to, Offset until) {
  const auto spot = TAKE(find_batch(from));
  AbortSearch search(to, *this, long_transactions_);
  const auto see = [&](const record::BatchHeader& header, std::uint64_t, Bytes control) {
    if (header.base_offset >= until || search.is_over(header.base_offset)) return false;
    if (!header.control()) search.see_records(header);
    if (const auto marker = header.control() ? record::parse_marker(control) : std::nullopt)
      search.see_marker(header.base_offset, *marker);
    return true;
  };
  for (std::size_t number = spot ? spot->segment : segments_.size(); number < segments_.size(); ++number) {
    const Segment& segment = segments_[number];
    const Spot first = number == spot->segment ? *spot : Spot{number, 0, segment.info.base};
    if (first.offset >= until || search.is_over(first.offset)) break;
    const auto opened = TAKE(file(segment));
    const disklog::WalkPlan plan{first.position, disk_bytes(segment), first.offset, segment.info.jumps()};
    const auto walked = disklog::walk(context_.disk, opened, plan, disklog::ControlVisitor(see));
    if (!walked) return unreadable(walked.error());
    if (walked->stop == disklog::WalkStop::enough) break;
    if (walked->stop == disklog::WalkStop::bad)
      return Error{Code::corrupt,
                   fmt::format("{} at byte {}: {}", segment_path(segment.info), walked->position, walked->why)};
  }
  return std::move(search.found);
}

}  // namespace edgelog::broker
