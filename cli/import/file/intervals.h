#pragma once
// How long the intervals of one device last. A row states only the start of its interval, so the steps between the rows
// have to tell. In doubt an interval counts as short, since a long one would cost the next file its first rows.
#include <cstdint>
#include <map>
#include <string_view>

#include "ops/adapters/local_times.h"

namespace edgelog::ops::importing {

inline constexpr std::int64_t day_ms = 86'400'000;

class Intervals {
 public:
  // A hash of an event's JSON, which is never 0.
  static std::uint32_t hash_of(std::string_view value);

  // In the order of the file, which may be newest first.
  void add(std::int64_t time_ms, std::string_view value);
  // Call it after the last add(). `zone` may be empty. No file can cover the time after `now_ms`.
  void finish(MomentsOfLocal zone, std::int64_t now_ms);

  bool empty() const { return last_ms_ < 0; }
  // The first moment after the interval. It is `start_ms + 1` if the rows do not tell.
  std::int64_t end_of(std::int64_t start_ms) const;
  // Of the latest interval. The hash is 0 if several rows have its time.
  std::int64_t last_start_ms() const { return last_ms_; }
  std::uint32_t last_hash() const { return last_hash_; }

 private:
  void add_step(std::int64_t from_ms, std::int64_t to_ms);
  void find_length();
  std::int64_t length_at(std::int64_t start_ms) const;

  std::map<std::int64_t, std::int64_t> steps_;  // how often each of the shortest steps occurs
  std::int64_t step_count_ = 0, previous_ms_ = -1, last_ms_ = -1;
  std::uint32_t last_hash_ = 0;
  bool keeps_day_of_month_ = true;
  std::int64_t length_ms_ = 0, length_months_ = 0, now_ms_ = 0;  // At most one length is set.
  MomentsOfLocal zone_;
};

}  // namespace edgelog::ops::importing
