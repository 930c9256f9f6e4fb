#include "ops/adapters/kept_clusters.h"

namespace edgelog::ops {

std::unique_ptr<KeptClusters::Kept> KeptClusters::take_from(Idle& idle) {
  const std::lock_guard lock(mutex_);
  if (idle.empty()) return std::make_unique<Kept>();
  std::unique_ptr<Kept> kept = std::move(idle.back());
  idle.pop_back();
  return kept;
}

Status KeptClusters::lend(ClusterOptions options, const std::function<Status(Cluster&)>& work) {
  Idle& idle = options.shows ? filtered_ : unfiltered_;
  std::unique_ptr<Kept> kept = take_from(idle);
  kept->shows = options.shows;
  if (options.shows) options.shows = std::cref(kept->shows);
  if (!kept->cluster) kept->cluster = std::make_unique<Cluster>(std::move(options));
  TRY(work(*kept->cluster));
  kept->shows = nullptr;
  const std::lock_guard lock(mutex_);
  idle.push_back(std::move(kept));
  return Ok{};
}

}  // namespace edgelog::ops
