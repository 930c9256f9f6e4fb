// Leader epochs of a partition: its term and vote, the markers in its log, and what a majority has committed.
#include <algorithm>
#include <utility>

#include "cloud-broker/partition/partition_log.h"
#include "common/base/assert.h"

namespace edgelog::broker {

void PartitionLog::note_vote(LeaderEpoch epoch, NodeId candidate, disklog::VoteFloor floor) {
  ASSERT(epoch > term_ || (epoch == term_ && (vote_ == candidate || vote_.value() < 0 || candidate == observer)));
  if (epoch == term_ && vote_ == candidate && vote_floor_ == floor) return;
  term_ = epoch;
  vote_ = candidate;
  vote_floor_ = floor;
  change(disklog::Vote{epoch, candidate, floor});
}

void PartitionLog::add_marker(disklog::EpochStart marker) {
  auto& [epoch, start, voters] = marker;
  // Compaction may have left nothing before it. Only a log without records takes a marker from before its end.
  if (start > end_ || end_ > segments_.front().info.base) start = end_;
  if (!epochs_.empty()) start = std::max(start, epochs_.back().start);
  ASSERT(epoch > last_epoch() && !truncating());
  // A follower that catches up gets markers of epochs before the one that it knows of.
  if (epoch > term_) {
    if (vote_ != observer) vote_ = NodeId{-1};
    term_ = epoch;
  }
  // Where this replica is the only voter, all before is committed, and markers that nothing followed say nothing any
  // more. With others they stay: a follower that cut them off would take itself for a voter again.
  while (voters.size() == 1 && !epochs_.empty() && epochs_.back().voters == voters && epochs_.back().start == start)
    epochs_.pop_back();
  change(disklog::MarkerChange{epoch, start, voters});
  epochs_.push_back(std::move(marker));
}

void PartitionLog::commit(Offset offset) {
  committed_ = std::max(committed_, std::min(offset, written()));
  producers_.transactions().stabilize(committed_);
}

EpochEnd PartitionLog::end_offset_for_epoch(LeaderEpoch epoch) const {
  if (epoch.value() < 0 || epoch > term_) return {};
  if (epochs_.empty()) return {epoch, end_};
  const auto after = std::upper_bound(epochs_.begin(), epochs_.end(), epoch,
                                      [](LeaderEpoch e, const disklog::EpochStart& entry) { return e < entry.epoch; });
  if (after == epochs_.begin()) return {epoch, after->start};
  return {std::prev(after)->epoch, after == epochs_.end() ? end_ : after->start};
}

LeaderEpoch PartitionLog::epoch_at(Offset offset) const {
  const auto after = std::upper_bound(epochs_.begin(), epochs_.end(), offset,
                                      [](Offset at, const disklog::EpochStart& entry) { return at < entry.start; });
  return after == epochs_.begin() ? LeaderEpoch{-1} : std::prev(after)->epoch;
}

bool PartitionLog::may_end_epoch(Offset end) const {
  const auto next = std::lower_bound(epochs_.begin(), epochs_.end(), end,
                                     [](const disklog::EpochStart& entry, Offset at) { return entry.start < at; });
  return end >= settled() || (next != epochs_.end() && next->start == end);
}

}  // namespace edgelog::broker
