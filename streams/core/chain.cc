#include "streams/core/chain.h"

#include <algorithm>
#include <map>

namespace edgelog::streams {

Millis Delivered::event_time(Millis wait) const {
  if (done <= 0) return no_time;
  return due > done ? done + wait : done;
}

void Delivered::join(const Delivered& other) {
  if (other.done < done) *this = other;
}

Delivered delivered_by(const std::vector<std::pair<std::int32_t, Checkpoint>>& checkpoints) {
  std::map<std::int32_t, const Checkpoint*> newest;  // by task
  for (const auto& [partition, checkpoint] : checkpoints) {
    const Checkpoint*& known = newest[checkpoint.split != 0 ? partition : 0];
    if (known == nullptr || checkpoint.done > known->done) known = &checkpoint;
  }
  if (!newest.contains(0)) return {};
  Delivered all{end_of_time, end_of_time};
  for (std::int32_t task = 0; task < std::max<std::int64_t>(newest[0]->tasks, 1); ++task) {
    if (!newest.contains(task) || newest[task]->done == no_time) return {};
    all.join({newest[task]->done, newest[task]->due, newest[task]->ends});
  }
  return all;
}

}  // namespace edgelog::streams
