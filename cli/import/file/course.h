#pragma once
// How the values of a file change from row to row.
#include <cstdint>
#include <deque>
#include <string_view>
#include <vector>

namespace edgelog::ops::importing {

// Whether one device's values in a meter's field behave like a counter's.
class CounterCourse {
 public:
  // In the order of the file, which may be newest first.
  void add(std::int64_t time_ms, double value);
  // Stray values, replaced meters and a reset for each day or session do not count as that. `span_ms` is that of the
  // readings.
  bool keeps_falling(std::int64_t span_ms) const;
  bool keeps_rising() const { return readings_ >= 12 && rises_ >= 6 && falls_ == 0; }
  std::int64_t falls() const { return falls_; }
  std::int64_t readings() const { return readings_; }

 private:
  static constexpr std::int64_t rises_before_reset = 3;

  std::int64_t last_ms_ = 0;
  double last_ = 0;
  std::int64_t readings_ = 0, rises_ = 0, falls_ = 0, falls_to_zero_ = 0;
  std::int64_t resets_ = 0;            // falls to zero after several rises
  std::int64_t rises_since_fall_ = 0;  // in the order of the file
  bool fell_to_zero_ = false;
};

// The events of one device that differ from the one before them: those at both ends of the file, where another export
// of the same device would overlap it.
class Changes {
 public:
  struct Change {
    std::int64_t time_ms = 0;
    std::uint64_t hash = 0;
  };
  // How often another device had the same value at the time of a change.
  struct Likeness {
    std::int64_t same = 0, other = 0;

    bool is_repeat() const { return same >= 3 && same >= 10 * other; }
  };

  // Of an event's JSON. The lake keeps neither the order of its members nor the spelling of its numbers.
  static std::uint64_t hash_of(std::string_view value);

  void add(std::int64_t time_ms, std::string_view value);
  // Call it after the last add(), and before the next two.
  void finish();
  const std::vector<Change>& all() const { return sorted_; }
  void compare(Change of_other, Likeness& likeness) const;

 private:
  std::vector<Change> sorted_;
  std::deque<Change> last_;
  std::uint64_t previous_ = 0;
};

}  // namespace edgelog::ops::importing
