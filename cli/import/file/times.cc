#include "cli/import/file/times.h"

#include <cstdlib>
#include <utility>

namespace edgelog::ops::importing {

// The clock has turned where a row steps against the direction of the file. Hourly rows show no such step, but have
// one time twice as often as the time before it.
std::int64_t RepeatedHour::choose(std::int64_t local_ms, LocalMoments moments) {
  const std::int64_t step_ms = local_ms - std::exchange(last_ms_, local_ms),
                     hour_ms = moments.after_ms - moments.before_ms;
  if (step_ms != 0) {
    step_ms_ = step_ms;
    rows_before_ = std::exchange(rows_, 0);
  }
  ++rows_;
  const bool was_inside = std::exchange(is_inside_, hour_ms > 0);
  if (!is_inside_) return moments.before_ms;
  if (!was_inside || std::abs(step_ms) > hour_ms) {
    descends_ = step_ms < 0;
    has_turned_ = false;
  } else if (step_ms == 0 ? std::abs(step_ms_) == hour_ms && rows_ > rows_before_ : descends_ != (step_ms < 0)) {
    has_turned_ = true;
  }
  return has_turned_ != descends_ ? moments.after_ms : moments.before_ms;
}

}  // namespace edgelog::ops::importing
