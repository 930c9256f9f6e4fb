#pragma once
// What a sink says in edgelog.workers about events that the log deleted before it had read them
// (docs/internals/formats.md, "Connectors"). The topic is compacted, so the record stays.
#include <optional>

#include "ops/model/event.h"

namespace edgelog::ops {

struct MissedEvents {
  std::string sink, topic;
  std::int64_t partition = 0, first_offset = 0, count = 0;
};

// It lacks the count, so a sink that finds the same gap again replaces its record.
std::string key_of(const MissedEvents& missed);
std::string encode(const MissedEvents& missed);
// Returns nothing for any other record of the topic.
std::optional<MissedEvents> missed_events_in(const EventView& record);

}  // namespace edgelog::ops
