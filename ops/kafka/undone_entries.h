#pragma once
// The records of edgelog.undone as running queries and the commands that wait for them see them. The formats are in
// docs/internals/formats.md.
#include "ops/kafka/places.h"

namespace edgelog::ops {

inline constexpr std::size_t record_places_max = 10'000, numbers_per_place = 3;

struct UndoneEntry {
  enum class Kind : std::uint8_t {
    other,
    import,          // It was undone.
    places,          // of erased events
    void_results,    // Places too, but of results that no longer count anyway, so nothing has to be computed again.
    awaited_period,  // A lake has rows of these times that a request will erase.
    period,          // It has erased them.
    replay
  };
  Kind kind = Kind::other;
  std::string topic = {};
  std::int64_t from_ms = 0, to_ms = 0;  // of an import or a period; the second is excluded
  std::vector<ErasedPlace> places = {};
  std::int64_t producer = 0;  // of an import
  std::string request = {};   // of a period

  // Whether a query that has read the topic has to act on it.
  bool changes_results() const { return kind == Kind::import || kind == Kind::places || kind == Kind::period; }
};

UndoneEntry parse_undone_entry(std::string_view key, std::string_view value);
std::string period_value(const UndoneEntry& period);

// Both may be repeated. The cluster knows all topics.
Status list_void_results(Cluster& cluster, const std::string& topic, const ErasedPlaces& places);
// It replaces the earlier period of the same request.
Status list_period(Cluster& cluster, const UndoneEntry& period);

}  // namespace edgelog::ops
