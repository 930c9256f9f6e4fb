#pragma once
// Which partitions of an internal topic have their coordinators here. The broker that leads such a partition
// coordinates for it: the host loads the coordinator's state from the partition, a piece at a time so that clients of
// other partitions need not wait, and drops it when another broker leads. Shard thread only.
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/server/internal_log.h"
#include "common/wire/errors.h"

namespace edgelog::broker {

class CoordinatorHost {
 public:
  // What the owner does with the coordinator of partition `index`.
  struct Events {
    std::function<void(std::size_t index)> begin;  // one without state
    std::function<Status(std::size_t index, const ReplayedRecord&)> replay;
    std::function<void(std::size_t index)> loaded;  // it may serve
    std::function<void(std::size_t index)> unload;  // whatever it had begun
  };
  CoordinatorHost(InternalLog& log, std::string topic, Events events);

  // The topic exists, with so many partitions.
  void open(std::size_t partitions);
  std::size_t size() const { return places_.size(); }
  // This broker leads the partition in that epoch, and all that it holds is committed; or it does not lead it.
  // `partition`: its replica here, which a broker that leads has.
  void lead(std::size_t index, Partition* partition, std::optional<LeaderEpoch> epoch);
  // Loads another piece; true: there is more.
  bool load_some();
  bool loading() const { return !loading_.empty(); }

  // Not none: why this broker does not coordinate for that partition, as clients are told.
  wire::ErrorCode refusal(std::size_t index) const;
  // The names of the partitions that this broker leads but could not read.
  std::vector<std::string> unreadable() const;
  Partition* partition(std::size_t index) const { return places_[index].partition; }

 private:
  enum class State : unsigned char { elsewhere, loading, ready, damaged };
  struct Place {
    Partition* partition = nullptr;
    State state = State::elsewhere;
    std::optional<LeaderEpoch> epoch;
    Offset next;  // to be loaded
  };
  void damaged(std::size_t index, const std::string& why);

  InternalLog& log_;
  const std::string topic_;
  Events events_;
  std::vector<Place> places_;
  std::vector<std::size_t> loading_;
};

}  // namespace edgelog::broker
