#pragma once
// Runs the clock guard: asks the kernel whether the clock is synchronised, stores its history, and reports what it
// notices in the log, in /readyz and as a metric. Loop thread only.
#include <optional>

#include "cloud-broker/cluster/clock_file.h"
#include "cloud-broker/cluster/clock_guard.h"
#include "cloud-broker/server/shard.h"
#include "common/base/metrics.h"
#include "common/http/admin.h"
#include "common/io/loop.h"

namespace edgelog::broker {

class ClockWatch {
 public:
  ClockWatch(io::Loop& loop, port::Disk& disk, http::Readiness& readiness, cluster::ClockGuard::Mode mode);

  // Begins to write. Call it once the store is open, before the loop runs.
  void start(Store& opened);
  void count_except(std::span<const ClockJump> skipped);
  WallMillis read(Instant now, WallMillis wall);
  const ClockJumps& jumps() const { return guard_.history().jumps; }
  void list_metrics(MetricList& list) const;

 private:
  void store();
  void await_synchronisation();
  void report(Instant now);

  cluster::ClockFile file_;
  cluster::ClockGuard guard_;
  http::Readiness& readiness_;
  io::Alarm next_store_, note_ends_, next_look_;
  bool started_ = false;
  Counter notices_;
};

}  // namespace edgelog::broker
