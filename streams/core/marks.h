#pragma once
// A recovery may bring a task's offsets back from a later moment than its results. So the last result that a commit
// writes to each partition carries a mark, from which the task can continue as after a crash at that commit (S9). The
// format is in docs/internals/formats.md, "Queries".
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "streams/core/checkpoint.h"

namespace edgelog::streams {

struct Mark {
  struct Input {
    std::int64_t id = 0;  // It stays when the query gets other inputs.
    std::int64_t offset = 0, from = 0, closed_at = 0;
    Millis open = no_time;
    bool operator==(const Input&) const = default;
  };
  Millis time = 0;            // of the commit; no two commits of a task have the same
  std::vector<Millis> wrote;  // for each result partition, the latest commit that wrote there, or 0
  std::vector<Input> inputs = {};
  Millis first = no_time;
  Ranges dirty = {};
  bool operator==(const Mark&) const = default;
};

// `ids` has the id of each checkpoint's input.
void add_checkpoints(Mark& mark, const std::vector<Checkpoint>& checkpoints, const std::vector<std::int64_t>& ids);
std::string write_mark(const Mark& mark);
std::optional<Mark> read_mark(std::string_view text);

// What a recovery has left of a task's results in one partition.
struct Remains {
  Millis wrote = 0;  // according to the checkpoint
  std::optional<Mark> last = {};
  // Set if the partition has deleted old records: commits until this time have expired there.
  std::optional<Millis> expired_until = {};
};

struct LostResults {
  std::optional<Mark> last_whole;  // the newest commit before which nothing is lost; none: the task's start
  bool some_repeat = false;        // Other partitions have kept later results.
};
// Nothing if all results are there.
std::optional<LostResults> find_lost_results(const std::vector<Remains>& partitions);

// Takes the checkpoints back to a mark, or to the task's start. They remember how far they had come.
void rewind(std::vector<Checkpoint>& checkpoints, const std::vector<std::int64_t>& ids,
            const std::optional<Mark>& mark);

}  // namespace edgelog::streams
