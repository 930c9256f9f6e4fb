#pragma once
// One read of a source by a period: first the lake's share of a scope, and then the log's.
#include "lake/reader/history.h"
#include "streams/ask/period.h"

namespace edgelog::streams {

struct Period::Pass {
  std::size_t source;
  const Scope& scope;
  const std::function<bool()>& suffices;
  ops::History history;
  std::vector<ops::Range> unread;  // of the log
  std::uint64_t asked_at = 0;      // the number of records when `suffices` was last asked
  bool has_enough = false;
};

}  // namespace edgelog::streams
