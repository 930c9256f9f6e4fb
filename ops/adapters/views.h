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
    constexpr std::size_t views_max = 64, small_rows_max = 50'000;  // Hundreds of followers have a site each.
    const std::lock_guard lock(mutex_);
    if (snapshot_.lock() != snapshot || (views_.size() >= views_max && rows_ >= small_rows_max)) {
      views_.clear();
      rows_ = 0;
    }
    snapshot_ = snapshot;
    auto& view = views_[scope];
    if (view) return view;
    view = std::make_shared<const View>(view_of(*snapshot, scope));
    rows_ += 1 + view->snapshot.buildings.size() + view->snapshot.topics.size();
    return view;
  }

 private:
  std::mutex mutex_;
  std::weak_ptr<const Snapshot> snapshot_;
  std::map<Scope, std::shared_ptr<const View>> views_;
  std::size_t rows_ = 0;  // in all of them
};

}  // namespace edgelog::ops
