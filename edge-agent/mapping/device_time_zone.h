#pragma once
// The time zone of a device's local times, by its IANA name, from the system's tzdata. Immutable once loaded.
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/time.h"

namespace edgelog::agent {

class TimeZone {
 public:
  // "Europe/Amsterdam", or "localtime" for the agent's own. Null: the system knows no zone of that name.
  static std::shared_ptr<const TimeZone> load(const std::string& name);

  // `local`: what the device's clock shows, counted as if it were UTC. An hour that comes twice, at the end of summer
  // time, is taken for the later one unless that lies behind `latest`. An hour that is skipped, at its beginning, is
  // that of a clock that has not been changed yet.
  WallMillis to_utc(WallMillis local, WallMillis latest) const;
  // For a time that says which of the zone's it is, such as CEST. Nothing: the zone has no such one within a year.
  std::optional<WallMillis> to_utc(WallMillis local, std::string_view abbreviation) const;

 private:
  struct State;
  explicit TimeZone(std::shared_ptr<const State> state) : state_(std::move(state)) {}
  std::shared_ptr<const State> state_;
};

}  // namespace edgelog::agent
