#include "ops/kafka/follower.h"

#include "common/text/base64.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {

// Returns the ends of the partitions.
Result<std::vector<std::int64_t>> Follower::begin_round() {
  const auto topic = cluster_.topic(topic_);
  if (!topic && topic.error().code != Code::not_found) return topic.error();
  std::vector<std::int64_t> ends;
  if (topic) ends = TAKE(offsets_at(cluster_, topic_, at_end));
  if (!cursor_.has_same_topic(topic ? text::base64url(topic->id) : "", ends)) return cursor_.start_again(topic_);
  return ends;
}

Status Follower::read_partition(std::size_t partition, std::int64_t end, const Reader::Visit& visit) {
  using enum refill::TopicCursor::Verdict;
  auto verdict = news;
  bool wanted = true;
  const Reader::Visit take = [&](const EventView& record) {
    verdict = cursor_.see(partition, {record.offset, record.time_ms, record.key()});
    if (verdict == news) wanted = visit(record);
    return wanted && verdict != replaced;
  };
  for (Range range{PartitionIndex{static_cast<std::int32_t>(partition)}, cursor_.read_from(partition, end), end};
       range.size() > 0;) {
    const Status read = reader_.read_retrying(topic_, range, take);
    if (verdict == replaced) return cursor_.start_again(topic_);
    cursor_.reach(partition, range.from);
    if (!read) return Error{read.error().code == Code::corrupt ? Code::io : read.error().code, read.error().what};
    if (!wanted) return Error{Code::closed, "interrupted"};
  }
  return Ok{};
}

Status Follower::read_on(const Reader::Visit& visit) {
  const auto ends = TAKE(begin_round());
  for (std::size_t i = 0; i < ends.size(); ++i) TRY(read_partition(i, ends[i], visit));
  return Ok{};
}

Status Follower::skip_to_end() {
  const auto ends = TAKE(begin_round());
  for (std::size_t i = 0; i < ends.size(); ++i) cursor_.reach(i, ends[i]);
  return Ok{};
}

}  // namespace edgelog::ops
