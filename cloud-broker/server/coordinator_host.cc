#include "cloud-broker/server/coordinator_host.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/base/log.h"

namespace edgelog::broker {

using wire::ErrorCode;

CoordinatorHost::CoordinatorHost(InternalLog& log, std::string topic, Events events)
    : log_(log), topic_(std::move(topic)), events_(std::move(events)) {}

void CoordinatorHost::open(std::size_t partitions) {
  for (const Place& place : places_) ASSERT(!place.epoch);
  places_.resize(partitions);
}

void CoordinatorHost::lead(std::size_t index, Partition* partition, std::optional<LeaderEpoch> epoch) {
  Place& place = places_[index];
  place.partition = partition;
  if (place.epoch == epoch) return;
  // Also from one epoch to the next: others may have led in between.
  place.epoch = epoch;
  std::erase(loading_, index);
  const State was = std::exchange(place.state, State::elsewhere);
  if (was == State::ready || was == State::loading) events_.unload(index);
  if (!epoch) return;
  ASSERT(place.partition != nullptr);
  if (const std::string& why = place.partition->damage(); !why.empty()) return damaged(index, why);
  place.state = State::loading;
  place.next = place.partition->log_start();
  loading_.push_back(index);
  events_.begin(index);
}

void CoordinatorHost::damaged(std::size_t index, const std::string& why) {
  LOG(error, "{}-{}: cannot be read, so its coordinator is unavailable: {}", topic_, index, why);
  places_[index].state = State::damaged;
}

bool CoordinatorHost::load_some() {
  if (loading_.empty()) return false;
  const std::size_t index = loading_.front();
  Place& place = places_[index];
  const auto next = log_.replay_some(*place.partition, place.next, place.partition->end(),
                                     [&](const ReplayedRecord& record) { return events_.replay(index, record); });
  if (next && *next < place.partition->end()) {
    place.next = *next;
    return true;
  }
  loading_.erase(loading_.begin());
  if (!next) {
    events_.unload(index);
    damaged(index, next.error().what);
  } else {
    place.state = State::ready;
    events_.loaded(index);
  }
  return !loading_.empty();
}

std::vector<std::string> CoordinatorHost::unreadable() const {
  std::vector<std::string> names;
  for (std::size_t index = 0; index < places_.size(); ++index)
    if (places_[index].state == State::damaged) names.push_back(topic_ + "-" + std::to_string(index));
  return names;
}

ErrorCode CoordinatorHost::refusal(std::size_t index) const {
  switch (places_[index].state) {
    case State::ready: return ErrorCode::none;
    case State::loading: return ErrorCode::coordinator_load_in_progress;
    case State::damaged: return ErrorCode::coordinator_not_available;
    case State::elsewhere: break;
  }
  return ErrorCode::not_coordinator;
}

}  // namespace edgelog::broker
