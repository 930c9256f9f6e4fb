#include "gateway/core/bookmarker.h"

#include <utility>

namespace edgelog::gateway {
namespace {

constexpr std::size_t bookmark_candidates_max = 1024;  // enough for the longest wait

}  // namespace

std::optional<fleet::Bookmark> Bookmarker::step(Instant now, const Reading& reading) {
  if (begun_ && reading.commands_until > begun_->at) {
    candidates_.push_back({reading.places.commands, begun_->places.handovers, begun_->places.outcomes});
    begun_.reset();
  }
  if (!begun_ && now >= begin_at_ && candidates_.size() < bookmark_candidates_max) {
    begun_ = Begun{now, reading.places};
    begin_at_ = now + interval_;
  }
  std::optional<fleet::Bookmark> newest;
  for (; !candidates_.empty(); candidates_.pop_front()) {
    if (reading.first_open && *reading.first_open < candidates_.front().commands.partitions.at(0).offset) break;  // K7
    newest = std::move(candidates_.front());
  }
  return newest;
}

}  // namespace edgelog::gateway
