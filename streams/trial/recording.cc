#include "streams/trial/recording.h"

#include <deque>
#include <queue>
#include <vector>

#include "streams/query/cells.h"

namespace edgelog::streams {
namespace {

class PartitionReplay {
 public:
  explicit PartitionReplay(const Bucket& bucket) : bucket_(bucket) {}

  // False at the end.
  Result<bool> advance() {
    while (rest_.empty()) {
      if (chunk_ == bucket_.chunks()) return false;
      const auto chunk = TAKE(bucket_.chunk(chunk_++, buffer_));
      rest_ = chunk;
    }
    event_ = unpack<Event>(rest_);
    event_.key = unpack_text(rest_);
    if (const std::string_view value = unpack_text(rest_); event_.value) event_.value = value;
    return true;
  }
  const Event& event() const { return event_; }

 private:
  const Bucket& bucket_;
  std::size_t chunk_ = 0;
  std::string buffer_;
  std::string_view rest_;
  Event event_;
};

}  // namespace

Status Recording::add(const Event& event) {
  std::string& tail = partitions_[{query_.sources[event.source].topic, event.partition}].tail;
  resident_ -= tail.size();
  pack(tail, event);  // its views are replaced when it is read
  pack_text(tail, event.key);
  pack_text(tail, event.value.value_or(""));
  resident_ += tail.size();
  if (resident_ <= query_.resident_bytes_max()) return Ok{};
  resident_ = 0;
  for (auto& [place, bucket] : partitions_) TRY(scratch_.spill(bucket));
  return Ok{};
}

Status Recording::replay(const std::function<Status(const Event&)>& take) const {
  using Head = std::pair<Millis, std::size_t>;
  std::priority_queue<Head, std::vector<Head>, std::greater<>> heads;
  std::deque<PartitionReplay> replays;
  const auto advance = [&](std::size_t index) -> Status {
    const auto more = TAKE(replays[index].advance());
    if (more) heads.emplace(replays[index].event().time, index);
    return Ok{};
  };
  for (const auto& [place, bucket] : partitions_) {
    replays.emplace_back(bucket);
    TRY(advance(replays.size() - 1));
  }
  while (!heads.empty()) {
    const std::size_t index = heads.top().second;
    heads.pop();
    TRY(take(replays[index].event()));
    TRY(advance(index));
  }
  return Ok{};
}

}  // namespace edgelog::streams
