#pragma once
// Takes an act through all stores. Each step may be repeated, so a second run finishes a killed one. One thread.
#include "erase/run/store.h"

namespace edgelog::ops::erasing {

class Run {
 public:
  // The act has its requests.
  Run(Act& act, std::unique_ptr<Store> backups);

  Status preview(Preview& preview);
  // A request that an earlier run has stored stays as it is.
  Status store_requests();
  // A store that fails stops no other.
  void finish(Outcome& outcome);

 private:
  Act& act_;
  std::vector<std::unique_ptr<Store>> stores_;
};

struct ClosingList {
  std::vector<std::string> lines;
  std::int64_t steps = 0;
};
ClosingList closing_list(const Outcome& outcome);
// Ok only if each store was searched, and has none of the events.
Status verdict_on(const Act& act, const Outcome& outcome);

}  // namespace edgelog::ops::erasing
