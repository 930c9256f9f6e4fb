#pragma once
// The times that occur in a chunk, as a few spans that cover them all. With a single span, one device whose clock
// stands in 1970 would make every chunk meet every earlier period. Pure.
#include <cstdint>
#include <span>
#include <vector>

#include "common/sites/selection.h"

namespace edgelog::broker::site_index {

class TimeSpans {
 public:
  static constexpr std::size_t count_max = 4;

  // Milliseconds since 1970. Both ends are included.
  struct Span {
    std::int64_t first = 0, last = 0;
  };
  static constexpr Span any_time{INT64_MIN, INT64_MAX};

  // Beyond `count_max` spans, the two nearest become one. A span that ends before it begins adds nothing.
  void add(Span span);
  void add(std::int64_t time_ms) { add({time_ms, time_ms}); }
  // False only if no added time is in the period.
  bool meets(const sites::Period& period) const;
  // They ascend, and do not overlap.
  std::span<const Span> all() const { return spans_; }

 private:
  void join_nearest();

  std::vector<Span> spans_;
};

}  // namespace edgelog::broker::site_index
