#pragma once
// Decides which imported records count, and notices imports that were undone after they had counted. It reads the list
// of those only once it has met an import. One thread.
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "streams/core/checkpoint.h"
#include "streams/kafka/side_topic.h"

namespace edgelog::streams {

class Imports {
 public:
  Imports(const Assignment& task, bool uses_previous, const std::vector<Checkpoint>& checkpoints,
          const std::atomic<bool>& stop);

  // True for a record that is not imported.
  Result<bool> counts(std::size_t input, const Event& event) {
    return event.import.empty() ? Result<bool>(true) : counts_imported(input, event);
  }
  // The times of the imports that were undone since the last call. The next commit has to include their recomputation.
  Result<std::vector<Range>> take_undone();
  void stamp(Checkpoint& checkpoint) const { checkpoint.undone = obeyed_; }

 private:
  struct Undo {
    std::int64_t offset = 0;
    Range times;
  };
  Result<bool> counts_imported(std::size_t input, const Event& event);
  Status refresh();
  void take(const Record& record);

  const Assignment& task_;
  const std::atomic<bool>& stop_;
  const bool are_wanted_;
  std::vector<std::int64_t> counted_from_;  // for each input
  SideTopic list_;
  Instant next_refresh_{};
  std::set<std::uint32_t> undone_;  // the bits of a producer id that stem from the import's id
  std::vector<Undo> undos_;         // that may concern this query, and are not taken yet
  std::int64_t obeyed_ = -1;        // as Checkpoint::undone
  std::string last_id_;
  std::uint32_t last_bits_ = 0;
};

}  // namespace edgelog::streams
