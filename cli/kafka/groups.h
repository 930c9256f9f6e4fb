#pragma once
// Reads and changes consumer groups.
#include <tuple>

#include "cli/kafka/reader.h"

namespace edgelog::cli {

// Appends the groups of every broker that answers, by name and without lag. An error means that some may be missing.
Status read_groups(Cluster& cluster, std::vector<Group>& groups);
Result<Group> read_group(Cluster& cluster, const std::string& name);

// Both need a group without members.
Status commit_positions(Cluster& cluster, const std::string& group, const std::vector<Position>& positions);
Status delete_group(Cluster& cluster, const std::string& group);

// Lag in time costs a fetch for each position that is behind. The meter remembers what it has fetched, so a group that
// stands still costs nothing.
class LagMeter {
 public:
  explicit LagMeter(Cluster& cluster) : reader_(cluster) {}
  // Also tells each topic its groups. Read the topics' offsets after the groups: else a group may seem ahead of the
  // end.
  void measure(std::vector<Group>& groups, std::vector<Topic>& topics, std::int64_t now_ms);

 private:
  using Times = std::map<std::tuple<std::string, Uuid, PartitionIndex, std::int64_t>, std::int64_t>;
  std::int64_t age_of_next(const Position& position, const Uuid& topic_id, std::int64_t now_ms);

  Reader reader_;
  Times times_, earlier_times_;  // of the first event from an offset on
  int fetches_left_ = 0;
};

}  // namespace edgelog::cli
