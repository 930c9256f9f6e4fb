#include "ops/model/missed_events.h"

#include <fmt/core.h>

#include "common/json/builder.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

constexpr std::string_view missed_events_prefix = "missed/";

}  // namespace

std::string key_of(const MissedEvents& missed) {
  return fmt::format("{}{}/{}/{}/{}", missed_events_prefix, missed.sink, missed.topic, missed.partition,
                     missed.first_offset);
}

std::string encode(const MissedEvents& missed) {
  json::Builder out;
  out.integer("v", 1).text("sink", missed.sink).text("topic", missed.topic).integer("partition", missed.partition);
  return out.integer("first", missed.first_offset).integer("count", missed.count).json();
}

std::optional<MissedEvents> missed_events_in(const EventView& record) {
  if (!record.key().starts_with(missed_events_prefix)) return std::nullopt;
  json::Reader reader;
  const Object told = Object::parse(reader, record.value());
  if (told.count("v") != 1 || told.count("count") <= 0) return std::nullopt;
  return MissedEvents{told.text("sink"), told.text("topic"), told.count("partition"), told.count("first"),
                      told.count("count")};
}

}  // namespace edgelog::ops
