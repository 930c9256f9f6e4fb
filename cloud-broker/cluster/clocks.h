#pragma once
// The time of day that a broker works with (K25). Retention, the expiry of offsets and producers, and transaction
// timeouts all delete by it, on every replica, so one broker's wrong clock must not count. Shard thread only.
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/ids.h"
#include "common/base/time.h"

namespace edgelog::broker::cluster {

class Clocks {
 public:
  static constexpr std::size_t brokers_max = 5;
  static constexpr Duration tolerance = seconds(5);  // well above the error of a reading

  explicit Clocks(std::size_t brokers);

  // A peer's clock showed `wall` at `at`. The reading runs on while that peer is unreachable.
  void heard(NodeId peer, Instant at, WallMillis wall) {
    if (!left_out_.contains(peer)) readings_[peer] = {at, wall};
  }
  // These peers were removed from the cluster, so their clocks do not count.
  void leave_out(std::set<NodeId> peers);
  // `own`, unless a majority of the brokers is ahead of it or behind it: then the median of their clocks.
  WallMillis agreed(Instant now, WallMillis own) const;
  // For operators; empty while the clocks agree.
  std::vector<std::string> notes(Instant now, WallMillis own) const;

 private:
  struct Reading {
    Instant at;
    WallMillis wall;
    std::int64_t ms_ahead_of(Instant now, WallMillis other) const {
      return (wall + (now - at)).value() - other.value();
    }
  };

  const std::size_t brokers_;
  std::map<NodeId, Reading> readings_;
  std::set<NodeId> left_out_;
};

}  // namespace edgelog::broker::cluster
