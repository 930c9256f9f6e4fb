#pragma once
// Keeps each scope's view of the latest snapshot, so that it is built once for each refresh. Any thread.
#include <map>
#include <memory>
#include <mutex>

#include "ops/model/scope.h"

namespace edgelog::ops {

class Views {
 public:
  std::shared_ptr<const View> of(const std::shared_ptr<const Snapshot>& snapshot, const Scope& scope) {
    constexpr std::size_t views_max = 64;
    const std::lock_guard lock(mutex_);
    if (snapshot_.lock() != snapshot || views_.size() >= views_max) views_.clear();
    snapshot_ = snapshot;
    auto& view = views_[scope];
    if (!view) view = std::make_shared<const View>(view_of(*snapshot, scope));
    return view;
  }

 private:
  std::mutex mutex_;
  std::weak_ptr<const Snapshot> snapshot_;
  std::map<Scope, std::shared_ptr<const View>> views_;
};

}  // namespace edgelog::ops
