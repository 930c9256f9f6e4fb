#include "ops/kafka/follower.h"

#include "ops/kafka/topics.h"

namespace edgelog::ops {

Status Follower::read_on(const Reader::Visit& visit) {
  const auto replaced = [this] {
    next_.clear();
    return Error{Code::corrupt, "topic " + topic_ + " was deleted or replaced"};
  };
  const auto topic = cluster_.topic(topic_);
  if (!topic && topic.error().code != Code::not_found) return topic.error();
  if (!next_.empty() && (!topic || topic->id != id_)) return replaced();
  if (!topic) return Ok{};
  id_ = topic->id;
  const auto ends = TAKE(offsets_at(cluster_, topic_, at_end));
  next_.resize(ends.size());
  bool wanted = true;
  const Reader::Visit take = [&](const EventView& record) { return wanted = visit(record); };
  for (std::size_t i = 0; i < ends.size(); ++i) {
    if (ends[i] < next_[i]) return replaced();
    for (Range range{PartitionIndex{static_cast<std::int32_t>(i)}, next_[i], ends[i]}; range.size() > 0;) {
      const Status read = reader_.read_retrying(topic_, range, take);
      next_[i] = range.from;
      if (!read) return Error{read.error().code == Code::corrupt ? Code::io : read.error().code, read.error().what};
      if (!wanted) return Error{Code::closed, "interrupted"};
    }
  }
  return Ok{};
}

}  // namespace edgelog::ops
