#include "common/rdkafka/follower.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/io/loop.h"
#include "common/rdkafka/denial.h"

namespace edgelog::rdkafka {

Status Follower::read_on(KafkaReader& reader, const Take& take, const std::atomic<bool>& stop) {
  Status read = read_round(reader, take, stop);
  if (read || read.error().code != Code::corrupt) return read;
  forget_();
  return read_round(reader, take, stop);
}

// librdkafka does not tell a topic's id.
Status Follower::read_round(KafkaReader& reader, const Take& take, const std::atomic<bool>& stop) {
  const auto places = reader.partitions(topic_);
  if (!places && places.error().code != Code::not_found) return places.error();
  std::vector<std::int64_t> firsts, ends;
  for (std::int32_t partition = 0; places && partition < std::ssize(*places); ++partition) {
    const auto range = TAKE(reader.ends({topic_, partition}));
    firsts.push_back(range.first);
    ends.push_back(range.end);
  }
  if (!cursor_.has_same_topic("", ends)) return cursor_.start_again(topic_);
  std::vector<std::pair<Place, std::int64_t>> from;
  Positions until;
  for (std::size_t i = 0; i < ends.size(); ++i) {
    cursor_.reach(i, firsts[i]);
    if (cursor_.next(i) >= ends[i]) continue;
    const Place place{topic_, static_cast<std::int32_t>(i)};
    from.emplace_back(place, std::max(firsts[i], cursor_.read_from(i, ends[i])));
    until[place] = ends[i];
  }
  if (from.empty()) return Ok{};
  TRY(reader.read_from(from));
  const Status fetched = fetch(reader, std::move(until), take, stop), released = reader.read_from({});
  return fetched ? released : fetched;
}

Status Follower::pass_on(const KafkaReader& reader, const Record& record, const Positions& until, const Take& take) {
  using enum refill::TopicCursor::Verdict;
  const auto end = until.find(reader.place(record.place));
  if (end == until.end() || record.offset >= end->second) return Ok{};
  const auto verdict = cursor_.see(static_cast<std::size_t>(end->first.partition),
                                   {record.offset, record.at_ms, record.key.value_or("")});
  if (verdict == replaced) return cursor_.start_again(topic_);
  if (verdict == news) take(record);
  return Ok{};
}

// The right to write a topic includes the right to describe it, so only a fetch shows a denial.
Status Follower::fetch(KafkaReader& reader, Positions until, const Take& take, const std::atomic<bool>& stop) {
  const std::uint64_t generation = reader.generation();
  for (Instant heard = io::boottime_now(); !until.empty();) {
    if (stop) return Error{Code::closed, "stopped"};
    std::vector<Record> records;
    reader.poll(1'000, 4 << 20, milliseconds(100), records);
    if (records.empty() && is_topic_denial(reader.problem())) return Error{Code::denied, reader.problem()};
    if (reader.generation() != generation || io::boottime_now() - heard > stall_max_)
      return Error{Code::timeout,
                   fmt::format("the records of topic {} cannot be fetched. {}", topic_, reader.problem())};
    for (const Record& record : records) TRY(pass_on(reader, record, until, take));
    if (!records.empty()) heard = io::boottime_now();
    std::erase_if(until, [&](const auto& end) {
      const std::int64_t reached = std::min(reader.positions().at(end.first), end.second);
      cursor_.reach(static_cast<std::size_t>(end.first.partition), reached);
      return reached == end.second;
    });
  }
  return Ok{};
}

}  // namespace edgelog::rdkafka
