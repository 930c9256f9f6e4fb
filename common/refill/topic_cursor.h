#pragma once
// How far a follower has read one of our own topics, and whether that is still the same topic. It is another one if it
// has another id, has become shorter, or has another record where the last one stood: a restored or recreated topic may
// have grown again between two looks. ops/kafka/follower.h and common/rdkafka/follower.h fetch the records. Pure.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace edgelog::refill {

class TopicCursor {
 public:
  struct Seen {
    std::int64_t offset = 0, time_ms = 0;
    std::string_view key;
  };
  enum class Verdict : std::uint8_t { news, known, replaced };

  // Begins a round. `ends` are by partition, and none if the topic does not exist. `id` may always be empty.
  // False: the topic was deleted or replaced.
  [[nodiscard]] bool has_same_topic(std::string_view id, const std::vector<std::int64_t>& ends);
  // Where this round has to read from; the partition's end if nothing was added.
  std::int64_t read_from(std::size_t partition, std::int64_t end) const;
  Verdict see(std::size_t partition, Seen record);
  // Nothing is left to see before this offset.
  void reach(std::size_t partition, std::int64_t offset);
  // Forgets everything, and gives the error that tells the caller so.
  Error start_again(std::string_view topic);

  bool has_topic() const { return !partitions_.empty(); }
  std::int64_t next(std::size_t partition) const {
    return partition < partitions_.size() ? partitions_[partition].next : 0;
  }

 private:
  struct Position {
    std::int64_t next = 0, last = -1;
    std::uint64_t last_hash = 0;
  };

  std::string id_;
  std::vector<Position> partitions_;
};

}  // namespace edgelog::refill
