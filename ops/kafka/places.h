#pragma once
// The places of erased events. The log keeps those events, and TakenBack hides them. A place tells when something
// happened but not to whom, so it stands in edgelog.undone, which every reader may read (docs/internals/formats.md).
#include <map>
#include <memory>
#include <set>

#include "ops/kafka/cluster.h"

namespace edgelog::ops {

inline constexpr std::string_view erased_places_prefix = "erased/";

// The timestamp protects another record that has the offset after a restore, or in a later topic of the name.
struct ErasedPlace {
  std::int64_t partition = 0, offset = 0, time_ms = 0;

  auto operator<=>(const ErasedPlace&) const = default;
};
using ErasedPlaces = std::set<ErasedPlace>;

// Of edgelog's own topics, only the dead letters hold events.
bool may_have_erased_events(std::string_view topic);

// As edgelog.undone has them, by key.
std::map<std::string, std::string> records_of_places(const std::string& topic, const ErasedPlaces& places);
// It may be repeated. The cluster knows all topics.
Status list_erased_places(Cluster& cluster, const std::string& topic, const ErasedPlaces& places);

// Follows the list on a connection of its own. Any thread.
class PlaceList {
 public:
  // What it answers is at most this old, so whoever lists places waits this long before saying that they are hidden.
  static constexpr Duration age_max = seconds(1);

  // All readers of a process with one login share a list, since a console would otherwise read it for each request.
  static std::shared_ptr<PlaceList> of(const ClusterOptions& login);
  explicit PlaceList(ClusterOptions login);
  ~PlaceList();
  PlaceList(const PlaceList&) = delete;
  PlaceList& operator=(const PlaceList&) = delete;

  // Whether it has a place within these inclusive bounds. It fails if the list cannot be read.
  using Bounds = std::pair<std::int64_t, std::int64_t>;
  Result<bool> has_within(std::string_view topic, Bounds partitions, Bounds offsets);
  // By what has been read so far.
  bool has(std::string_view topic, const ErasedPlace& place) const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace edgelog::ops
