#pragma once
// Window arithmetic. Times are milliseconds since 1970, and a window is named by its start.
#include <cstdint>
#include <limits>
#include <memory>
#include <vector>

namespace edgelog::streams {

using Millis = std::int64_t;

// Before and after every real time, with room to add a window.
inline constexpr Millis no_time = std::numeric_limits<Millis>::min() / 4;
inline constexpr Millis end_of_time = std::numeric_limits<Millis>::max() / 4;

// Rounds towards the past, also before 1970. `divisor` is positive.
inline std::int64_t divide_down(std::int64_t number, std::int64_t divisor) {
  return number / divisor - (number % divisor < 0 ? 1 : 0);
}

// Numbers panes whose lengths vary, such as local days and months. Any thread.
class Calendar {
 public:
  virtual ~Calendar() = default;
  virtual std::int64_t number_at(Millis time) const = 0;
  virtual Millis start_of(std::int64_t number) const = 0;
};

// Windows of `size` start at each multiple of `every`. The time between two starts is a pane: a record belongs to one
// pane, and a window consists of size / every panes. With a calendar, the two lengths are only the usual ones.
//
// The windows of several zones together overlap like hopping ones: each start in any zone begins a pane and a window,
// which ends once no zone's window of that start or an earlier one goes on.
struct Windows {
  Millis size = 0;  // 0: the query has no windows
  Millis every = 0;
  std::shared_ptr<const Calendar> calendar = {};
  std::shared_ptr<const std::vector<Windows>> zones = {};  // null unless there are several

  // They have the same lengths.
  static Windows of_all(std::vector<Windows> of_each_zone);

  explicit operator bool() const { return size > 0; }
  // Also the last window that contains `time`.
  Millis pane_of(Millis time) const { return zones ? latest_pane(time) : shifted(time, 0); }
  // The start of the pane after that of `time`.
  Millis next(Millis time) const { return zones ? earliest_next(time) : shifted(time, 1); }
  Millis end_of(Millis window) const { return zones ? latest_end(window) : shifted(window, panes()); }
  Millis first_containing(Millis time) const { return zones ? earliest_containing(time) : shifted(time, 1 - panes()); }
  Millis first_from(Millis time) const { return next(time - 1); }
  // How many windows start at `from` or later, and before `to`. Among many, a start that zones share counts for each.
  std::int64_t count(Millis from, Millis to) const {
    return zones ? count_in_zones(from, to) : number_at(to - 1) - number_at(from - 1);
  }

 private:
  Millis latest_pane(Millis time) const;
  Millis earliest_next(Millis time) const;
  Millis latest_end(Millis window) const;
  Millis earliest_containing(Millis time) const;
  std::int64_t count_in_zones(Millis from, Millis to) const;
  std::int64_t panes() const { return size == every ? 1 : size / every; }
  bool by_calendar(Millis time) const { return calendar && time > no_time / 2 && time < end_of_time / 2; }
  std::int64_t number_at(Millis time) const {
    return by_calendar(time) ? calendar->number_at(time) : divide_down(time, every);
  }
  Millis shifted(Millis time, std::int64_t by) const {
    return by_calendar(time) ? calendar->start_of(number_at(time) + by) : (number_at(time) + by) * every;
  }
};

}  // namespace edgelog::streams
