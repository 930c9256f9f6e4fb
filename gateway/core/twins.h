#pragma once
// Tells two machines with one name from one machine that restarts. Each start of an agent has a new run, so a run that
// comes back after another one was never over. It must come back twice, since one late message could cause the first
// return. Pure.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/base/time.h"

namespace edgelog::gateway {

class Twins {
 public:
  static constexpr Duration hold_min = seconds(300), hold_max = seconds(3600);

  void heard(Instant now, const std::string& run) {
    if (!runs_.empty() && runs_.back().name == run) return;
    const Duration turn = now - std::exchange(changed_at_, now);
    Run next{run, 0};
    if (const auto before = std::ranges::find(runs_, run, &Run::name); before != runs_.end()) {
      next.returns = before->returns + 1;
      runs_.erase(before);
    }
    if (next.returns >= 2) until_ = now + std::clamp(Duration{3 * turn.value()}, hold_min, hold_max);
    if (runs_.size() == runs_max) runs_.erase(runs_.begin());
    runs_.push_back(std::move(next));
  }
  // They count as twins until then, unless they take another turn.
  Instant until() const { return until_; }

 private:
  static constexpr std::size_t runs_max = 16;
  struct Run {
    std::string name;
    int returns;
  };
  std::vector<Run> runs_;  // the latest is the last
  Instant changed_at_{}, until_{};
};

}  // namespace edgelog::gateway
