#include "gateway/core/suspensions.h"

#include <algorithm>
#include <utility>

namespace edgelog::gateway {

// A copy or a recovery adds at least 1,000. To a single broker a snapshot looks like a pause, which adds one a minute.
bool Suspensions::epoch_seen(LeaderEpoch epoch, bool is_replicated) {
  const std::int32_t jump_min = is_replicated ? 1'000 : 10;
  const LeaderEpoch before = std::exchange(epoch_, std::max(epoch_, epoch));
  if (standing_.empty() || before.value() < 0 || epoch_.value() - before.value() < jump_min) return false;
  unmarked_.merge(standing_);
  return true;
}

void Suspensions::logged(const std::string& agent, std::optional<std::string> version) {
  constexpr std::size_t orders_max = 200'000;
  standing_.erase(agent);
  unmarked_.erase(agent);
  if (version && standing_.size() + unmarked_.size() < orders_max) standing_.emplace(agent, std::move(*version));
}

}  // namespace edgelog::gateway
