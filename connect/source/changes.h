#pragma once
// Copies each change of a table to a topic. What the log has acknowledged is confirmed to the database, which forgets
// it; after a kill, the topic's last record says what need not be written again. Where changes cannot tell everything,
// such as at the first start, the table is compared with the topic. One thread: run().
#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "connect/source/change_writer.h"
#include "connect/source/comparison.h"

namespace edgelog::connect {

class Changes {
 public:
  using Clock = std::function<Instant()>;
  Changes(std::string name, std::string topic, LogReader& reader, LogWriter& writer, ChangeLog& log, RowCache& cache,
          Report& report, Clock clock, const std::atomic<bool>& stop);

  // Until `stop` is set, or with the reason why it has to begin again.
  Status run();

  // Called after each comparison with the table, and again and again while the topic needs none.
  std::function<void()> on_copied = [] {};

 private:
  Status open();
  // The highest of our records in the topic; empty if there is none.
  Result<std::string> last_position();
  Status check_topic(const std::string& last);
  Status follow();
  Status step();
  Status step_until_reached();
  Status load_cache();
  Status compare();
  Status watch_topic();
  Status mark_topic();

  std::string name_, topic_;
  LogReader& reader_;
  ChangeLog& log_;
  RowCache& cache_;
  Report& report_;
  Clock clock_;
  const std::atomic<bool>& stop_;
  TopicScan scan_;
  Outbox outbox_;
  Comparison comparison_;
  ChangeWriter writer_;
  bool ordered_ = true;    // the topic has one partition, so its last record has the highest position
  bool mirrored_ = false;  // the reader is in use for a comparison
  std::string position_;   // of the last change in the topic
  std::string note_;       // for the status page, while all is well
  std::string blocked_;    // why a comparison cannot begin
  Instant next_comparison_{}, watched_{}, next_mark_{};
  std::int64_t topic_end_ = 0;
};

}  // namespace edgelog::connect
