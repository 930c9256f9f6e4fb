#pragma once
// Readers judge by a topic's retention which periods have expired. `edgelog topic set` records what a shorter one has
// deleted, and this does so after any other tool. It keeps each retention in edgelog.watch, so it also notices a change
// from while no watcher ran. One thread.
#include <map>

#include "ops/kafka/cluster.h"

namespace edgelog::ops::watch {

class RaisedRetentions {
 public:
  // The topics are sorted by name, and have their offsets. After an error, the next call tries again.
  Status follow(Cluster& cluster, std::vector<Topic> topics);

 private:
  Status load(Cluster& cluster);
  Status follow_topic(Cluster& cluster, const Topic& topic);

  bool is_loaded_ = false;
  std::map<std::string, std::int64_t> retentions_ms_;  // of the topics that have deleted events by age
};

}  // namespace edgelog::ops::watch
