#pragma once
// Keeps a compacted topic equal to a table. It reads its own topic, compares the table with that again and again, and
// writes the differences; so there are no offsets to lose, and rows that were committed late and deletes are found like
// any other difference. Of several workers, the one with the topic's first partition does it. One thread: run().
#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "common/worker/backoff.h"
#include "connect/port/log.h"
#include "connect/port/report.h"
#include "connect/port/table_reader.h"
#include "connect/source/comparison.h"

namespace edgelog::connect {

struct SourceSettings {
  std::string name, topic;
  Duration every = seconds(5);
  std::size_t rows_max = 1'000'000;
};

class Source {
 public:
  using Clock = std::function<Instant()>;
  Source(SourceSettings settings, LogReader& reader, LogWriter& writer, TableReader& table, Report& report, Clock clock,
         const std::atomic<bool>& stop);

  // Until `stop` is set, or the reader or the topic has to be opened again. Code::unsupported: it may not join the
  // reader's group.
  Status run();

  // Called whenever the topic has been made equal to the table.
  std::function<void()> on_copied = [] {};

 private:
  Status idle(bool leads);
  Status compare();
  void pause(const std::string& reason);

  SourceSettings settings_;
  LogReader& reader_;
  TableReader& table_;
  Report& report_;
  Clock clock_;
  worker::Backoff backoff_;
  const std::atomic<bool>& stop_;
  TopicScan scan_;
  Outbox outbox_;
  Comparison comparison_;
  std::uint64_t generation_ = 0;
  Instant next_{};        // the next comparison
  Instant worked_{};      // when the last one succeeded
  bool working_ = false;  // the last one succeeded
};

}  // namespace edgelog::connect
