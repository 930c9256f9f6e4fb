#pragma once
// A set of times that is small enough for an offset's metadata. When it would have too many ranges it fills the
// narrowest gap, so it may contain more than was added, but never less.
#include <cstddef>
#include <optional>
#include <vector>

#include "streams/core/windows.h"

namespace edgelog::streams {

struct Range {
  Millis from = 0, to = 0;  // `to` is excluded

  bool empty() const { return from >= to; }
  bool has(Millis time) const { return time >= from && time < to; }
  bool operator==(const Range&) const = default;
};

// The least range that contains both.
Range hull_of(Range one, Range other);

class Ranges {
 public:
  static constexpr std::size_t count_max = 16;

  void add(Range range);
  void add(const Ranges& other);
  // Removes the part within `range`, and returns it.
  Ranges take(Range range);

  // The first time in the set that is not before `time`.
  std::optional<Millis> first_from(Millis time) const;
  bool overlaps(Range range) const { return first_from(range.from).value_or(range.to) < range.to; }
  bool empty() const { return ranges_.empty(); }
  std::int64_t count(const Windows& windows) const;          // those that start in the set
  const std::vector<Range>& all() const { return ranges_; }  // ascending
  bool operator==(const Ranges&) const = default;

 private:
  void fill_narrowest_gap();

  std::vector<Range> ranges_;
};

}  // namespace edgelog::streams
