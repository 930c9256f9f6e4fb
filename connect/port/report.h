#pragma once
// What a connector says of itself: counters for /metrics, and its state for the status page. The connector's thread
// writes, any thread reads.
#include <functional>
#include <string>

#include "common/base/metrics.h"
#include "common/base/result.h"

namespace edgelog::connect {

struct Report {
  Counter records;       // written to the database, the log or the webhook
  Counter dead_letters;  // records that could not be written, and went to the dead-letter topic
  Counter misfits;       // values that did not fit their column
  Counter missing;       // records that retention took before they were read
  Counter fenced;        // batches that another worker had written already
  Gauge lag;             // records that wait in the log
  Gauge waiting;         // seconds since the connector last worked; 0 while it does
  Gauge retained_wal;    // bytes that PostgreSQL keeps for the replication slot

  // "running", "waiting", "standby" or "stopped", and the reason. Called on the connector's thread.
  std::function<void(const std::string& state, const std::string& reason)> state = [](const auto&, const auto&) {};
  // Puts it on record that a sink has missed `count` records from the offset `first` on. It may be called again for
  // the same ones. If it fails, the sink must not move past them.
  std::function<Status(const std::string& topic, std::int32_t partition, std::int64_t first, std::int64_t count)>
      record_loss = [](auto&&...) { return Status(Ok{}); };
};

}  // namespace edgelog::connect
