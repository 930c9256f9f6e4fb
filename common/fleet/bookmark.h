#pragma once
// The record bookmark/TOPIC of edgelog.sites, which says where a gateway begins to read for a topic for commands
// (docs/internals/formats.md, "Commands"). Pure.
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/ids.h"
#include "common/fleet/outcome.h"

namespace edgelog::fleet {

// An offset of a partition, and the leader epoch in which somebody saw it. A restored log uses its offsets again, but
// under later epochs.
struct LogPosition {
  LeaderEpoch epoch{0};
  Offset offset{0};
  bool is_beyond(const CommandId& id) const { return id.epoch <= epoch && id.offset < offset; }
  bool operator==(const LogPosition&) const = default;
};

// A position in each partition of a topic. The empty place is the beginning of any topic.
struct LogPlace {
  Uuid topic_id{};
  std::vector<LogPosition> partitions = {};
  // The beginning, unless this place is of that topic and has that partition.
  LogPosition in(const Uuid& topic, std::size_t partition) const;
  bool operator==(const LogPlace&) const = default;
};
// A place that lies beyond neither of the two.
LogPlace earliest_of(LogPlace one, const LogPlace& other);

// Each command before `commands` has an outcome, and no record before the other two places concerns a later command.
struct Bookmark {
  LogPlace commands = {}, handovers = {}, outcomes = {};
  bool operator==(const Bookmark&) const = default;
};

std::string bookmark_key(std::string_view topic);
// The topic, if this is the key of a bookmark.
std::optional<std::string> bookmarked_topic(std::string_view key);
std::string encode(const Bookmark& bookmark);
std::optional<Bookmark> decode_bookmark(std::string_view value);

// In hexadecimal.
std::string topic_id_text(const Uuid& id);
std::optional<Uuid> read_topic_id(std::string_view digits);

}  // namespace edgelog::fleet
