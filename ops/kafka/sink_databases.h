#pragma once
// What sinks say in edgelog.workers about the databases to which they copy a topic (docs/internals/formats.md,
// "Connectors"). Each database has its own key, so its record outlasts a change of the sink's settings.
#include <optional>

#include "ops/model/event.h"

namespace edgelog::ops {

struct SinkDatabase {
  std::string sink, topic;
  std::string url;  // without secrets
};

std::string key_of(const SinkDatabase& database);
std::string encode(const SinkDatabase& database);
// Returns nothing for any other record of the topic.
std::optional<SinkDatabase> sink_database_in(const EventView& record);

}  // namespace edgelog::ops
