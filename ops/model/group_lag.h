#pragma once
// What a group's lag leaves out. In a partition without a committed offset, only the consumer's own settings say where
// it begins, so its events may or may not be unread.
#include <algorithm>
#include <span>

#include "ops/model/log.h"

namespace edgelog::ops {

// Those that have had events.
inline std::int64_t uncommitted_partitions(const Group& group) {
  return std::ranges::count_if(group.positions, [](const Position& one) { return one.committed < 0 && one.end > 0; });
}

inline std::int64_t uncommitted_partitions(std::span<const Group> groups) {
  std::int64_t sum = 0;
  for (const Group& group : groups) sum += group.internal() ? 0 : uncommitted_partitions(group);
  return sum;
}

// It stands before the lag of a group, or of several.
inline const char* lag_qualifier(const auto& groups) { return uncommitted_partitions(groups) > 0 ? "at least " : ""; }

}  // namespace edgelog::ops
