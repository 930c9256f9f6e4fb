#pragma once
// The controller's part in tiered storage: it opens a folder in the bucket for each partition that needs one, closes
// those that are no longer needed, and commits the uploads that leaders report. What a closed folder or a shortened
// manifest held is set aside first (T7). Shard thread only.
#include <string>

#include "cloud-broker/server/feature_gate.h"

namespace edgelog::broker {

class TierFolders {
 public:
  TierFolders(World& world, const Replication* cluster) : world_(world), gate_(world, cluster) {}
  bool controls() const;
  // Brings the TierRecords in line with the topics. Folders open only if the bucket `works`, and in a generation.
  void align(bool works, const std::string& generation, WallMillis wall);
  // Closes the folders that are no longer needed. It is cheap while the metadata has not changed. False: some are left.
  bool close_unused(WallMillis wall);
  void commit(const PartitionId& partition, const Tier& next, WallMillis wall);
  const std::string& obstacle() const { return obstacle_; }  // why a topic is not tiered although it asks to be

 private:
  enum class Use : std::uint8_t { none, history, copy };
  static Use use_of(const Topic& topic);
  bool is_used(const TierKey& partition, const Tier& tier) const;
  bool set_aside(const Uuid& topic, std::vector<Aside::Part> parts, Aside::Cause cause, WallMillis wall);
  bool open_missing(const std::string& generation, WallMillis wall);

  World& world_;
  FeatureGate gate_;
  Offset aligned_at_{-1};  // the end of the metadata when nothing was left to do
  Offset closed_at_{-1};   // and when nothing was left to close
  std::string obstacle_;
};

}  // namespace edgelog::broker
