#include "ops/model/deleted_topics.h"

#include "common/fleet/gap.h"
#include "common/text/numbers.h"

namespace edgelog::ops {

void DeletedTopics::add(const EventView& record) {
  constexpr std::size_t topics_max = 10'000;
  if (!record.key().starts_with(key_prefix)) return;
  const std::string topic(record.key().substr(key_prefix.size()));
  deleted_ms_.erase(topic);
  if (const auto at_ms = text::to_number<std::int64_t>(record.value()); at_ms && deleted_ms_.size() < topics_max)
    deleted_ms_.emplace(topic, *at_ms);
}

// A gap that was written before the deletion tells of another loss.
bool DeletedTopics::explains(json::Reader& reader, const EventView& record) const {
  if (deleted_ms_.empty()) return false;
  const fleet::GapRecord gap = fleet::read_gap(reader, record.value(), WallMillis{record.time_ms});
  const auto deleted = deleted_ms_.find(gap.topic);
  return gap.reason == "log_went_back" && deleted != deleted_ms_.end() && gap.until.value() < deleted->second &&
         record.time_ms >= deleted->second;
}

}  // namespace edgelog::ops
