#pragma once
// Two figures over time, in a bounded number of points: at first every sample, in the end one a minute for six hours.
#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

namespace edgelog::ops {

class Timeline {
 public:
  struct Point {
    std::int64_t at_ms;
    std::array<double, 2> values;  // the mean since the point before
  };
  static constexpr std::size_t points_max = 360;

  void add(const Point& sample);
  const std::vector<Point>& points() const { return points_; }
  // Of the first figure, against two minutes ago: growing, shrinking or steady.
  std::string_view trend() const;

 private:
  void make_room();

  std::vector<Point> points_;
  std::int64_t step_ms_ = 0;
  std::array<double, 2> sums_{};  // of the samples that are not in a point yet
  double samples_ = 0;
};

}  // namespace edgelog::ops
