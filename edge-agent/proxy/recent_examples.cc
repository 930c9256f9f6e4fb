#include "edge-agent/proxy/recent_examples.h"

#include <algorithm>

namespace edgelog::agent {
namespace {
constexpr std::size_t examples_max = 4;
constexpr Duration example_shown_for = seconds(3600), example_yields_after = seconds(300);
}  // namespace

bool RecentExamples::add(const std::string& example, Instant now) {
  if (last_at_.size() == examples_max && !last_at_.contains(example)) {
    const auto quietest = std::ranges::min_element(last_at_, {}, [](const auto& one) { return one.second; });
    if (now - quietest->second < example_yields_after) return false;
    last_at_.erase(quietest);
  }
  return last_at_.insert_or_assign(example, now).second;
}

void RecentExamples::expire(Instant now) {
  std::erase_if(last_at_, [now](const auto& one) { return now - one.second >= example_shown_for; });
}

std::string RecentExamples::text() const {
  std::string all;
  for (const auto& [example, at] : last_at_) all += (all.empty() ? "" : "; ") + example;
  return all;
}

}  // namespace edgelog::agent
