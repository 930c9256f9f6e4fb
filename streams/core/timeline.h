#pragma once
// A summary of a partition's timestamps that fits into an offset's metadata. It tells how new the records before an
// offset were, after retention has deleted them.
#include <cstdint>
#include <vector>

#include "streams/core/windows.h"

namespace edgelog::streams {

struct Timeline {
  static constexpr std::size_t stretches_max = 16;

  struct Stretch {
    std::int64_t end = 0;  // the offset after its last record
    Millis newest = 0;     // of all records before `end`
    Millis behind = 0;     // the most that one of its records was older than an earlier record
    bool operator==(const Stretch&) const = default;
  };
  struct Bounds {
    Millis at_least = no_time, at_most = no_time;
  };

  // Offsets ascend.
  void add(std::int64_t offset, Millis timestamp, const Windows& windows);
  // The newest timestamp before a record, given that record's offset and timestamp.
  Bounds newest_before(std::int64_t offset, Millis timestamp) const;
  // No record before the offset `end` is newer, however long the pause after them was.
  Millis newest_until(std::int64_t end) const;
  bool operator==(const Timeline&) const = default;

  std::vector<Stretch> stretches;
};

}  // namespace edgelog::streams
