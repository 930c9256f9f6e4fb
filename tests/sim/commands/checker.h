#pragma once
// What really happened to each command, and the checks against it. A command's field `n` is its number here.
#include "edge-agent/commands/dispatcher.h"
#include "tests/sim/commands/stage.h"

namespace edgelog::sim::commanding {

class Checker {
 public:
  explicit Checker(Stage& stage) : stage_(stage) {}

  std::size_t next_number() const { return facts_.size(); }
  // `must_arrive`: nothing excuses an outcome other than `published` or `replaced`.
  void sent(const gateway::LoggedCommand& command, bool allowed, bool must_arrive);
  void handed(const gateway::Handover& handover);
  void restored();
  void twins(bool there);

  struct Run {
    Instant started;
    const commands::Notes& disk;
  };
  // `reaches_device`: it is not lost on the way.
  void published(const Run& run, const commands::Publication& publication, Duration time_left, bool reaches_device);
  // The server has said so of the last publish, which therefore does not count.
  void reached_nobody(const commands::Publication& publication) { --fact_of(publication.payload).publishes; }
  void said(const commands::Entry& entry);
  void logged(const fleet::CommandOutcome& outcome);
  void finish();

 private:
  struct Fact {
    gateway::LoggedCommand logged;
    bool allowed = false, must_arrive = false, handed = false, sent_to_twins = false;
    int publishes = 0, deliveries = 0;
    Instant restored_at = never, outcome_at = never;
  };
  Fact& fact_of(std::string_view json);
  void check_truth(const Fact& fact, const fleet::CommandOutcome& outcome);

  Stage& stage_;
  std::vector<Fact> facts_;
  std::map<std::string, std::ptrdiff_t> last_delivered_;  // by key
  Instant twins_since_ = never;
  bool had_twins_ = false;
};

}  // namespace edgelog::sim::commanding
