#pragma once
// Runs the clock guard of a single broker: stores its history, and reports what it notices in the log, in /readyz and
// as a metric. Loop thread only.
#include <optional>

#include "cloud-broker/cluster/clock_file.h"
#include "cloud-broker/cluster/clock_guard.h"
#include "common/base/metrics.h"
#include "common/http/admin.h"
#include "common/io/loop.h"

namespace edgelog::broker {

class ClockWatch {
 public:
  ClockWatch(io::Loop& loop, port::Disk& disk, http::Readiness& readiness);

  // Begins to write. Call it once this process has locked the data directory.
  void start();
  WallMillis read(Instant now, WallMillis wall);
  const ClockJumps& jumps() const { return guard_.history().jumps; }
  void list_metrics(MetricList& list) const;

 private:
  void store();

  cluster::ClockFile file_;
  cluster::ClockGuard guard_;
  http::Readiness& readiness_;
  io::Alarm next_store_, note_ends_;
  bool started_ = false;
  Counter notices_;
};

}  // namespace edgelog::broker
