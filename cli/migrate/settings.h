#pragma once
// Copies what people have set, from the internal topics of one cluster to those of another. Records that hold a
// position in the old log stay behind.
#include "ops/kafka/cluster.h"

namespace edgelog::ops::migrating {

class SettingsCopy {
 public:
  using Counts = std::map<std::string_view, std::int64_t>;  // By kind, such as "alarm rule".
  struct Summary {
    Counts copied;  // Removals are left out.
    std::int64_t removed = 0;
    Counts newer;     // These differ, and stay, because the new cluster's is later.
    Counts replaced;  // These were set in the new cluster itself, and yield to a later change in the old one.
    std::vector<std::string> uncompacted;      // topics of the new cluster, which write() makes compacted first
    std::vector<std::string> started_queries;  // They have versions of their own there, and get no others.
  };
  struct Setting {
    std::int64_t time_ms = 0;
    std::optional<std::string> value;
    bool is_copy = false;
  };
  // By their kind's place in the table of kinds, and by key.
  using Settings = std::map<std::pair<std::size_t, std::string>, Setting>;

  // It only reads. A record keeps its timestamp, and the later of two counts. So a second run brings only what has
  // changed since, and a move back brings what was set meanwhile.
  static Result<SettingsCopy> plan(Cluster& from, Cluster& to);
  const Summary& summary() const { return summary_; }
  Status write(Cluster& to) const;

 private:
  Status plan_topic(Cluster& from, Cluster& to, const std::string& topic);

  Summary summary_;
  std::vector<std::pair<std::string, Settings>> changes_;  // By topic, in the order of writing.
};

}  // namespace edgelog::ops::migrating
