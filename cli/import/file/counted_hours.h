#pragma once
// A column of bare hours may show the clock, or count the hours since midnight, as utilities do. That differs only on
// the days on which the clocks change, and the hours that such a day has in the file tell which it is.
#include <bitset>
#include <map>
#include <optional>

#include "ops/adapters/local_times.h"

namespace edgelog::ops::importing {

class CountedHours {
 public:
  static constexpr std::size_t hour_max = 25;

  // Notes a row. `local_ms` is its time without the hour. Returns its moment if its day is known to count.
  std::optional<std::int64_t> take(std::int64_t local_ms, std::size_t hour, const MomentsOfLocal& zone);
  // Call it after all rows. Returns whether the next pass will read them as the last one did.
  bool settle();

 private:
  struct Day {
    bool is_long = false, counts = false;
    std::bitset<hour_max + 1> hours = {}, skipped = {};  // that it has in the file; the second are not on the clock
  };
  std::map<std::int64_t, Day> days_;  // those with a change, by their local midnight
};

}  // namespace edgelog::ops::importing
