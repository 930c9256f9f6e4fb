#include "common/refill/topic_cursor.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/base/hash.h"

namespace edgelog::refill {

bool TopicCursor::has_same_topic(std::string_view id, const std::vector<std::int64_t>& ends) {
  if (has_topic() && (id != id_ || ends.size() < partitions_.size())) return false;
  id_ = id;
  partitions_.resize(ends.size());
  for (std::size_t i = 0; i < ends.size(); ++i)
    if (ends[i] < partitions_[i].next) return false;
  return true;
}

// A follower that may see few of the records must not read all the others again in each round.
std::int64_t TopicCursor::read_from(std::size_t partition, std::int64_t end) const {
  constexpr std::int64_t repeated_max = 100;
  const Position& at = partitions_.at(partition);
  return at.next < end && at.last >= 0 && at.next - at.last <= repeated_max ? at.last : at.next;
}

TopicCursor::Verdict TopicCursor::see(std::size_t partition, Seen record) {
  Position& at = partitions_.at(partition);
  const std::uint64_t hash = fnv1a(record.key) + static_cast<std::uint64_t>(record.time_ms);
  if (record.offset < at.next)
    return record.offset == at.last && hash != at.last_hash ? Verdict::replaced : Verdict::known;
  at = {record.offset + 1, record.offset, hash};
  return Verdict::news;
}

void TopicCursor::reach(std::size_t partition, std::int64_t offset) {
  std::int64_t& next = partitions_.at(partition).next;
  next = std::max(next, offset);
}

Error TopicCursor::start_again(std::string_view topic) {
  partitions_.clear();
  return {Code::corrupt, fmt::format("topic {} was deleted or replaced", topic)};
}

}  // namespace edgelog::refill
