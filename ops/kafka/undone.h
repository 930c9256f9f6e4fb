#pragma once
// The imports that `edgelog import --undo` has taken back. The log keeps their batches, and every Reader skips them.
// Their topic holds only producer ids, so any reader may read it (docs/internals/formats.md, "Imports").
#include <set>

#include "ops/kafka/cluster.h"

namespace edgelog::ops {

inline constexpr const char* undone_topic = "edgelog.undone";

// It has a connection of its own, so the caller may be in the middle of a response.
Result<std::set<ProducerId>> read_undone(const Cluster& like);
// It may be repeated. The cluster knows all topics.
Status mark_undone(Cluster& cluster, ProducerId import);

// Reads the list once, at the first batch of an import. One thread.
class UndoneImports {
 public:
  Result<bool> has(const Cluster& cluster, ProducerId producer);

 private:
  std::optional<std::set<ProducerId>> known_;
};

}  // namespace edgelog::ops
