#include "lake/tables/reach.h"

#include <algorithm>

namespace edgelog::lake {
namespace {

bool has_same_offsets(const Request& request, std::int32_t partition, const LandmarkFacts& log) {
  const std::int64_t end = request.ends[static_cast<std::size_t>(partition)];
  if (log.high_watermark < end) return false;
  const auto last = request.last_records.find(partition);
  if (last != request.last_records.end()) return last->second.offset < log.first || log.same_last == true;
  return log.first >= end || log.oldest.value_or(request.made) <= request.made;
}

}  // namespace

Reach reach_in_log(const Request& request, const std::map<std::int32_t, LandmarkFacts>& log) {
  const auto any_partition = [&](const auto& holds) {
    return std::ranges::any_of(log, [&](const auto& partition) { return holds(partition.second); });
  };
  if (any_partition([](const LandmarkFacts& facts) { return facts.same_first == false; }) &&
      !any_partition([](const LandmarkFacts& facts) { return facts.same_first == true || facts.same_last == true; }))
    return {};
  Reach reach{.ends = request.ends};
  if (request.ends.empty()) reach.arrived_by = request.made;  // The topic was gone, and may have been brought back.
  for (std::int32_t partition = 0; std::int64_t& end : reach.ends) {
    const auto facts = log.find(partition);
    if (end > 0 && (facts == log.end() || !has_same_offsets(request, partition, facts->second))) {
      end = 0;
      reach.arrived_by = request.made;
    }
    ++partition;
  }
  return reach;
}

}  // namespace edgelog::lake
