#pragma once
// How a reader tells our broker which sites and which period it wants, and which records count as theirs. Only a
// record's own bytes decide that, so it holds whoever has written it. docs/internals/formats.md, "Index of sites", has
// the format.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/ids.h"

namespace edgelog::sites {

// A hash of a path (key_tags.h). Sites may share one, so a reader still checks each key.
using Tag = std::uint32_t;
inline constexpr int tag_bits = 20;
inline constexpr std::size_t tags_max = 1'024;  // of a selection

// The part of a key before its first slash, or all of it.
constexpr std::string_view site_of(std::string_view key) { return key.substr(0, key.find('/')); }

// The milliseconds [from_ms, to_ms). A record is in it if its timestamp, its event_time or its arrival_time is.
struct Period {
  std::int64_t from_ms = INT64_MIN, to_ms = INT64_MAX;

  bool has_end() const { return to_ms != INT64_MAX; }
  bool operator==(const Period&) const = default;
};

struct Selection {
  std::vector<Tag> tags;  // Empty: all sites.
  Offset end;             // The reader needs nothing from here on.
  Period period = {};
};

// A selection travels as the rack of a Fetch request. Other brokers know no such rack, and send every batch.
std::string as_rack(const Selection& selection);
std::optional<Selection> selection_in(std::string_view rack);

}  // namespace edgelog::sites
