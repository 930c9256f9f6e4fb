#pragma once
// What a sink reports of itself: its state, and the seconds since it last worked. A standby and an idle sink count as
// working as long as the log answers. One thread.
#include <functional>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "connect/port/log.h"
#include "connect/port/report.h"

namespace edgelog::connect {

class Health {
 public:
  using Clock = std::function<Instant()>;
  Health(LogReader& reader, Report& report, Clock clock);

  // Between two tries, or without partitions. `topic` is one that the sink reads.
  void idle(const std::string& topic);
  // While records are being written.
  void busy();
  // Now and then, looks for topics of the sink that it does not read. running() reports them.
  void look_for(const std::vector<std::string>& topics);
  // After a turn in which nothing failed. `stopped`: why a partition needs a person; empty if none does.
  // `note` is shown while nothing else is wrong.
  void running(const std::string& stopped, const std::string& note = "");
  // Shows a fact that does not stop the sink as the reason of the state "running".
  void note(const std::string& notice) { notice_ = notice; }

 private:
  std::string why_stuck();
  bool reads(const std::string& topic) const;
  void ask_for_unread(const std::vector<std::string>& topics);
  void worked(bool good);
  const std::string& remark() const { return absent_.empty() ? notice_ : absent_; }

  LogReader& reader_;
  Report& report_;
  Clock clock_;
  Instant worked_;
  std::string fetch_problem_, notice_;
  std::string absent_, forbidden_;  // of look_for(): a topic does not exist, or may not be read
  Instant next_look_{};
  Positions positions_;
  Instant moved_;                 // when they last changed, or were known to be at the end
  Instant behind_since_ = never;  // the first look since then that found records to read
  Instant asked_{};               // when a standby last asked the log whether its trouble is over
};

}  // namespace edgelog::connect
