#pragma once
// The time of a row, as common/csv reads it, and the hour that a local clock shows twice.
#include "common/base/result.h"
#include "common/csv/spelling.h"
#include "common/csv/time_reader.h"
#include "ops/adapters/local_times.h"

namespace edgelog::ops::importing {

using csv::Dates, csv::RowTime, csv::time_kind_of, csv::TimeForm, csv::TimeKind, csv::TimeReader;

// When summer time ends, an hour occurs twice. The order of one device's rows tells which of the two is meant.
class RepeatedHour {
 public:
  // Call it for each of the device's rows.
  std::int64_t choose(std::int64_t local_ms, LocalMoments moments);

 private:
  std::int64_t last_ms_ = 0, step_ms_ = 0;   // local; the step led to `last_ms_`
  std::int64_t rows_ = 0, rows_before_ = 0;  // at that time, and at the one before it
  bool is_inside_ = false, descends_ = false, has_turned_ = false;
};

}  // namespace edgelog::ops::importing
