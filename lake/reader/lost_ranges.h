#pragma once
// A restored log gives its offsets out again, so the rows that it lost have no place among them. A search reads each
// lake::LostRows as a further partition, with a negative index and its own position in the cursor. Pure.
#include <span>

#include "lake/iceberg/eras.h"
#include "ops/kafka/epochs.h"
#include "ops/kafka/reader.h"

namespace edgelog::ops {

using RangeSide = std::int64_t Range::*;
using AllLostRows = std::span<const lake::LostRows>;

inline bool is_lost(PartitionIndex partition) { return partition.value() < 0; }
// One for each entry, in their order.
std::vector<Range> lost_ranges(AllLostRows all);
// Null unless it is the index of such a range.
const lake::LostRows* find_lost_rows(AllLostRows all, PartitionIndex partition);
// The same offsets, under the partition that the rows name.
Range in_own_partition(AllLostRows all, Range range);

struct StoredRow {
  std::int64_t partition = 0, offset = 0, stored_ms = 0;
};
// The index of the range that has the row.
PartitionIndex range_of_row(AllLostRows all, const StoredRow& row);

// What a cursor says about lost rows.
struct Bookmark {
  enum class Age : std::uint8_t { present_epochs, earlier_epochs, before_restore };

  RangeSide side = &Range::from;  // that it narrows
  Age age = Age::present_epochs;
  std::vector<EpochOffset> places = {};  // By partition, in the log as it was then.
  // Those of lost_positions(). Without any, its reader has got no lost rows, and gets the refilled records instead.
  std::vector<std::int64_t> positions = {};

  // Whether it has left behind all rows that were lost when it was made.
  bool has_passed_lost_rows() const { return side == &Range::from && positions.size() <= 2; }
  std::int64_t lost_until_ms() const { return positions.empty() ? 0 : positions[0]; }
  bool takes_lost_rows(AllLostRows all) const;
  // False if its positions are those of another lake. They then narrow nothing.
  bool fits(AllLostRows all) const;
  // `ranges` are those of lost_ranges().
  void narrow(AllLostRows all, std::span<Range> ranges) const;
};

// The time before which all lost rows arrived, a checksum, and then how far this side of each lost range is from the
// end of its rows, without the final zeros.
std::vector<std::int64_t> lost_positions(AllLostRows all, std::int64_t lost_until_ms, std::span<const Range> ranges,
                                         RangeSide side);

}  // namespace edgelog::ops
