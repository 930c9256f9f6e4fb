#pragma once
// For a task without windows: tells the readers of its results which of them a lost log may have had already. A result
// names the former places of its input record, and the marks say how far each input has come. Both pass through a chain
// of queries. docs/internals/decisions/refill.md gives the reasons. One thread.
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/refill/lost_reads.h"
#include "streams/kafka/result_marks.h"

namespace edgelog::streams {

class Lineage {
 public:
  // The values of edgelog.refill and edgelog.backlog. An empty one is left out.
  struct Headers {
    std::string refill, backlog;
    bool empty() const { return refill.empty() && backlog.empty(); }
    bool operator==(const Headers&) const = default;
  };

  Lineage(const Assignment& task, KafkaReader& reader);

  // Finds the records that were waiting when the log may have gone back. Call it before the first commit.
  Status resume(const std::vector<Checkpoint>& checkpoints);
  // Stores in the checkpoints of a commit what is left of those.
  void stamp(std::vector<Checkpoint>& checkpoints);

  // Otherwise a record without headers need not be noted.
  bool has_backlog(std::size_t input) const { return !inputs_[input].backlog_ends.empty(); }
  // Each record is noted when it is read, and passed once the engine has taken it. Only in between has it headers.
  void note(std::size_t input, const Record& record);
  Headers headers_of(std::size_t input, std::int64_t offset) const;
  void pass(std::size_t input, std::int64_t offset);

  // For the results that are sent next.
  const Headers& current() const { return current_; }
  void set_current(Headers headers) { current_ = std::move(headers); }
  // The inputs of earlier queries that have moved since this result partition's last mark, as sections of a mark.
  std::string take_moved_inputs(std::int32_t partition);

 private:
  struct Input {
    std::int64_t id = 0;
    std::int64_t backlog_from = 0;
    std::vector<refill::FormerPlace> backlog_ends = {};  // Under that epoch, the log had the same records below them.
  };
  struct Noted {
    Headers headers;
    std::string mark;
  };
  using InputEnds = std::map<std::int64_t, std::int64_t>;

  Status find_backlog(std::size_t input, std::int64_t epoch, std::int64_t offset);
  std::string backlog_places(const Input& input, const Record& record) const;

  const Assignment& task_;
  KafkaReader& reader_;
  std::vector<Input> inputs_;
  std::map<std::pair<std::size_t, std::int64_t>, Noted> noted_;  // by input and offset; most records need no entry
  Headers current_;
  InputEnds earlier_inputs_;
  std::map<std::int32_t, InputEnds> marked_;  // by result partition
};

}  // namespace edgelog::streams
