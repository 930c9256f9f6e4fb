#pragma once
// Turns the readings of one meter into consumption; docs/sql.md has the rules. A reading that does not continue the
// series is held until later ones show what it was, so no window has to wait for the next.

#include <optional>
#include <vector>
#include "streams/core/windows.h"

namespace edgelog::streams {

class Counter {
 public:
  // A window starts from so many earlier readings other than 0, and at most as many zeros among them.
  static constexpr std::size_t history = 12;

  struct Step {
    std::optional<double> used = {};  // since the last reading that counted
    bool in_doubt = false;            // Some consumption may be left out.
  };

  // Times ascend.
  Step take(Millis time, double value);
  // Whether the newest reading waits for another.
  bool is_undecided() const { return held_ || saw_zero_; }

 private:
  struct Reading {
    Millis time = 0;
    double value = 0;
  };
  struct Pace {
    double used = 0;
    Millis took = 0;
  };

  Step take_after_held(Reading reading);
  Step settle_fall(Reading fallen, Reading reading);
  Step settle_leap(Reading leapt, Reading reading);
  Step resume(Reading reading);
  Step move_to(Reading reading, Step step);
  Step hold(Reading reading);
  bool continues(Reading reading) const;
  double usual_until(Millis time) const;
  bool was_silent_until(Millis time) const;
  std::optional<double> rollover_before(Reading fallen) const;

  std::optional<Reading> base_, held_;  // the last reading that counted; the first at another level
  int held_for_ = 0;                    // further readings
  bool saw_zero_ = false;               // since `base_`
  std::vector<Pace> recent_;
};

}  // namespace edgelog::streams
