#pragma once
// What the files of Archive share. Nothing changes it once it is open.
#include "common/refill/lost_reads.h"
#include "lake/reader/archive.h"
#include "lake/reader/catalog_client.h"
#include "lake/reader/lost_ranges.h"
#include "lake/rows/sender.h"

namespace edgelog::ops {

// How one partition is divided.
struct Cut {
  std::int64_t log_from = 0;
  std::int64_t rows_below = INT64_MAX;  // Rows below this offset count, and so do all lost rows.
  refill::LostReads lost_reads = {};

  // See Archive::repeats().
  bool repeats(const refill::ReadRecord& record, const refill::LostReads::HeaderOf& header_of) const;
};

// What a footer says of the offsets in some row groups. The bounds are inclusive.
struct OffsetBounds {
  std::pair<std::int64_t, std::int64_t> partitions, offsets;
  bool lacks_sender = false;

  // The part of the range that they may have.
  Range within(const Range& range) const;
};
OffsetBounds offset_bounds(const lake::parquet::Group& group, std::size_t producer_column);

struct Archive::State {
  std::string topic;
  lake::Selection selection;
  decltype(ClusterOptions::shows) shows;
  TakenBack taken_back;

  std::optional<RemoteTable> table = {};
  std::size_t producer_column = lake::no_column;
  std::vector<lake::DataFile> files = {};
  std::vector<Cut> cuts = {};  // By partition. There are none without a table.
  std::vector<lake::LostRows> lost = {};
  bool follows_lost_table = false;  // What that one had is named as a hole.
  MissingPeriods missing = {};
  // The times of arrival whose records the log deleted before the table had them, whatever the selection is.
  MissingPeriods unstored = {};

  const Cut& cut(std::int64_t partition) const;
  Result<lake::OpenFile> open(const lake::DataFile& file) const;
  // The process remembers them, since manifests know no offsets and a search would read every footer in each step.
  Result<std::vector<OffsetBounds>> bounds_of(const lake::DataFile& file) const;
};

}  // namespace edgelog::ops
