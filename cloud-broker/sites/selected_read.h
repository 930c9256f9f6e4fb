#pragma once
// One read of the batches that some sites have in a partition. Shard thread only.
#include "cloud-broker/sites/segment_sites.h"

namespace edgelog::broker::site_index {

struct SiteFetch {
  std::vector<sites::Tag> tags;
  Offset from, limit;  // Batches that begin at the limit or later are left out.
  std::size_t bytes_max = 0;
};

class SelectedRead {
 public:
  SelectedRead(PartitionLog& log, SiteFetch fetch, WarmReads& reads);

  // Goes on as far as the index covers this segment. False: the read is over.
  bool take_from(const Segment& segment, SegmentSites& index);
  // Below its `next`, the sites have no other batches than these.
  ReadResult& result() { return result_; }

 private:
  bool take_hits(const Segment& segment, std::span<const Hit> hits);
  bool take_batch(port::FileId file, const Hit& hit);

  PartitionLog& log_;
  SiteFetch fetch_;
  WarmReads& reads_;
  ReadResult result_;
  std::size_t cost_ = 0;
};

}  // namespace edgelog::broker::site_index
