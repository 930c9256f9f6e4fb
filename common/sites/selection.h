#pragma once
// How a reader tells our broker which sites it wants, and which records count as theirs. Only a record's own bytes
// decide that, so it holds whoever has written it. docs/internals/formats.md, "Index of sites", has the format.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/ids.h"

namespace edgelog::sites {

// A hash of a path (key_tags.h) or a field (field_tags.h). Sites may share one, so a reader still checks each key.
using Tag = std::uint32_t;
inline constexpr int tag_bits = 20;
inline constexpr std::size_t tags_max = 1'024;  // of a selection

// The part of a key before its first slash, or all of it.
constexpr std::string_view site_of(std::string_view key) { return key.substr(0, key.find('/')); }

struct Selection {
  std::vector<Tag> tags;
  Offset end;  // The reader needs nothing from here on.
};

// A selection travels as the rack of a Fetch request. Other brokers know no such rack, and send every batch.
std::string as_rack(const Selection& selection);
std::optional<Selection> selection_in(std::string_view rack);

}  // namespace edgelog::sites
