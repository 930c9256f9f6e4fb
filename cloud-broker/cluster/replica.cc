#include "cloud-broker/cluster/replica.h"

#include <utility>

#include "common/base/assert.h"

namespace edgelog::broker::cluster {

Replica::Replica(Partition& log, raft::Core raft) : partition(&log), core(std::move(raft)) { open_log(); }

void Replica::succeed(const Replica& earlier) {
  if (earlier.truncating()) begin_truncation();
  joining_ = earlier.joining_;
  core.set_copies(earlier.core.copies());
}

// K19: the first marker arrives only after the producers.
void Replica::open_log() {
  const bool skipped = partition->epochs().empty() && position_of(*partition).end > Offset{0};
  if (core.rebuilds() && skipped)
    log_ = AwaitingProducers{};
  else
    log_ = Appending{};
}

std::optional<LeaderEpoch> Replica::end_truncation() {
  const auto marker = truncating() ? std::get<Truncating>(log_).marker : std::nullopt;
  open_log();
  return marker;
}

bool Replica::append_failed() { return !std::holds_alternative<Refusing>(std::exchange(log_, Refusing{})); }

bool Replica::end_joining() { return std::exchange(joining_, false); }

bool Replica::released() const {
  const auto* const place = std::get_if<Released>(&place_);
  return place != nullptr && place->epoch == core.epoch();
}

void Replica::role_changed() {
  if (core.changes_voters())
    leadership().progress.clear();
  else if (!core.leads())
    leadership_.reset();
  else if (!leadership_)
    leadership_.emplace();
}

Leadership& Replica::leadership() {
  ASSERT(leadership_.has_value());
  return *leadership_;
}

}  // namespace edgelog::broker::cluster
