#pragma once
// The imports that `edgelog import --undo` has taken back. The log keeps their batches, and TakenBack hides them.
// Their topic holds only producer ids and times, so any reader may read it (docs/internals/formats.md, "Imports").
#include <set>

#include "ops/kafka/cluster.h"

namespace edgelog::ops {

inline constexpr const char* undone_topic = "edgelog.undone";
inline constexpr const char* expiry_mark_prefix = "expired/";

// It has a connection of its own, so the caller may be in the middle of a response.
Result<std::set<ProducerId>> read_undone(const ClusterOptions& login);
inline Result<std::set<ProducerId>> read_undone(const Cluster& like) { return read_undone(like.options()); }
// Running queries learn from this which results to compute again.
struct ImportedPeriod {
  std::string topic;
  std::int64_t from_ms = 0, to_ms = 0;  // of the events; the second is excluded
};
// It may be repeated. The cluster knows all topics.
Status mark_undone(Cluster& cluster, ProducerId import, const ImportedPeriod& period);

// Once a topic's retention is raised, its settings no longer tell what the shorter one has deleted. So the same topic
// keeps the time before which that may have happened. It is 0 if none was stored.
Result<std::int64_t> read_expiry_mark(const ClusterOptions& login, const std::string& topic);
// The cluster knows all topics.
Status write_expiry_mark(Cluster& cluster, const std::string& topic, std::int64_t until_ms);

}  // namespace edgelog::ops
