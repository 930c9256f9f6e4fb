#include "ops/model/timeline.h"

#include <algorithm>

namespace edgelog::ops {

void Timeline::add(const Point& sample) {
  while (!points_.empty() && points_.back().at_ms > sample.at_ms) points_.pop_back();  // the clock was set back
  sums_ = {sums_[0] + sample.values[0], sums_[1] + sample.values[1]};
  ++samples_;
  if (!points_.empty() && sample.at_ms - points_.back().at_ms < step_ms_) return;
  if (points_.size() == points_max) make_room();
  points_.push_back({sample.at_ms, {sums_[0] / samples_, sums_[1] / samples_}});
  sums_ = {};
  samples_ = 0;
}

void Timeline::make_room() {
  constexpr std::int64_t step_ms_max = 60'000;
  if (step_ms_ == step_ms_max) {
    points_.erase(points_.begin());
    return;
  }
  for (std::size_t i = 0; i < points_max / 2; ++i) {
    const Point &a = points_[2 * i], &b = points_[2 * i + 1];
    points_[i] = {b.at_ms, {(a.values[0] + b.values[0]) / 2, (a.values[1] + b.values[1]) / 2}};
  }
  points_.resize(points_max / 2);
  step_ms_ = std::min(step_ms_max, (points_.back().at_ms - points_.front().at_ms) / std::ssize(points_));
}

std::string_view Timeline::trend() const {
  if (points_.empty()) return "steady";
  const auto then = std::partition_point(points_.begin(), points_.end(), [this](const Point& point) {
    return point.at_ms < points_.back().at_ms - 120'000;
  });
  const double change = points_.back().values[0] - then->values[0];
  if (change == 0) return "steady";
  return change > 0 ? "growing" : "shrinking";
}

}  // namespace edgelog::ops
