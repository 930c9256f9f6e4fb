#pragma once
// What `edgelog migrate` tells the queries of the new cluster about a topic whose events have stayed in the old one.
// It stands in edgelog.undone; docs/internals/formats.md has the record.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::ops {

inline constexpr std::string_view moved_prefix = "moved/";

struct MovedTopic {
  std::int64_t until_ms = 0;              // Each of those events has an earlier timestamp.
  bool is_in_lake = false;                // A lake carries them over.
  std::vector<std::string> queries = {};  // They have read the topic there.
};

std::string encode(const MovedTopic& moved);
std::optional<MovedTopic> parse_moved_topic(std::string_view value);

}  // namespace edgelog::ops
