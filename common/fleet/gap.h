#pragma once
// A record of edgelog.gaps as its readers understand it (docs/internals/formats.md, "Events"). Pure.
#include <optional>
#include <string>
#include <string_view>

#include "common/base/time.h"
#include "common/json/reader.h"

namespace edgelog::fleet {

struct GapRecord {
  std::string reason, input;
  std::string topic;  // It is empty if the gap may concern any.
  bool of_device = false;
  std::optional<WallMillis> from;
  WallMillis until;
  std::optional<std::int64_t> events, events_max;
};

// `at` is the record's timestamp. What cannot be read still counts as a gap, of which nothing is known.
GapRecord read_gap(json::Reader& reader, std::string_view value, WallMillis at);

}  // namespace edgelog::fleet
