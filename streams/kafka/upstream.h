#pragma once
// Follows the queries that write a task's input topics, by the progress that they commit with their offsets. Links
// names them. The headers of their results do so sooner, and also for versions before 0.5. One thread.
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "streams/core/chain.h"
#include "streams/engine/doubt_reports.h"
#include "streams/kafka/assignment.h"
#include "streams/kafka/group_checkpoints.h"

namespace edgelog::streams {

class Upstream {
 public:
  Upstream(const Assignment& task, KafkaReader& reader, const std::vector<Checkpoint>& checkpoints);

  // Takes the result of another query's window. True if its writer is new, so that refresh() is due.
  bool note(std::size_t input, const Record& record, const Event& event);
  // Asks the log how far the writers have come. Those that cannot be asked stay where they were.
  void refresh();

  // The event time that the writers of an input have reached; end_of_time if it has none.
  Millis event_time(std::size_t input) const;
  // When the windows for which the task waits should close; no_time if it follows no windows.
  Millis due() const;
  std::string last_writer(std::size_t input) const;
  // Not empty while a writer is overdue, or holds the task back for much longer than its own windows last.
  std::string problem() const;
  // Not empty once the task's windows have cut through one of a writer in another zone.
  const std::string& warning() const { return warning_; }
  // Those that the last refresh() has found.
  std::vector<WriterDoubts> take_doubts() { return std::exchange(doubts_, {}); }

 private:
  struct Writer {
    std::optional<Delivered> delivered = Delivered{};  // none: it publishes no progress, so the clock counts
    Instant moved{};
    std::string error = {};
    std::string waits_for = {};  // While it is overdue, the first query of its chain that is overdue too.
  };
  struct Input {
    std::string last_writer;
    std::uint64_t last_hash = 0;
  };
  void refresh(const std::string& topic, const std::string& name, Writer& writer, const Links& links);
  std::string first_overdue(const std::string& name, const Links& links);
  void check_zone(const std::string& topic, const std::string& name, const Checkpoint& checkpoint);
  bool runs_ahead_of(const std::string& topic, const Delivered& delivered) const;
  bool is_held_back_by(const std::string& topic, const Delivered& delivered) const;

  const Assignment& task_;
  KafkaReader& reader_;
  GroupReader groups_;
  std::vector<Input> inputs_;
  std::map<std::string, std::set<std::string>> seen_;             // by topic, the writers that headers named
  std::map<std::string, std::map<std::string, Writer>> writers_;  // by topic and name
  std::vector<WriterDoubts> doubts_;
  std::string warning_;
};

}  // namespace edgelog::streams
