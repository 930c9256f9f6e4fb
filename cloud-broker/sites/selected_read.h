#pragma once
// One read of the batches that some sites have in a partition and a period. Shard thread only.
#include "cloud-broker/sites/segment_sites.h"

namespace edgelog::broker::site_index {

struct SiteFetch {
  std::vector<sites::Tag> tags;  // Empty: all sites.
  Offset from, limit;            // Batches that begin at the limit or later are left out.
  std::size_t bytes_max = 0;
  sites::Period period = {};
};

class SelectedRead {
 public:
  SelectedRead(PartitionLog& log, SiteFetch fetch, WarmReads& reads);

  // Goes on as far as the index covers this segment. False: the read is over.
  bool take_from(const Segment& segment, SegmentSites& index);
  // Below its `next`, the sites have no other batches than these.
  ReadResult& result() { return result_; }

 private:
  // A read either passes chunks outside the period, or searches chunks inside it. If it did both, a reader could miss
  // the end of an aborted transaction, and drop the later batches of that producer (S4).
  enum class Task : unsigned char { undecided, pass, search };

  bool search_chunk(const Segment& segment, SegmentSites& index, Offset limit);
  bool take_hits(const Segment& segment, std::span<const Hit> hits);
  bool take_batch(port::FileId file, const Hit& hit);

  PartitionLog& log_;
  SiteFetch fetch_;
  WarmReads& reads_;
  ReadResult result_;
  Task task_ = Task::undecided;
  std::vector<Hit> hits_;
  std::size_t cost_ = 0;
};

}  // namespace edgelog::broker::site_index
