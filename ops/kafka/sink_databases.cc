#include "ops/kafka/sink_databases.h"

#include <fmt/core.h>

#include "common/base/hash.h"
#include "common/json/builder.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

constexpr std::string_view sink_database_prefix = "copied/";

}  // namespace

std::string key_of(const SinkDatabase& database) {
  return fmt::format("{}{}/{}/{:x}", sink_database_prefix, database.sink, database.topic, fnv1a(database.url));
}

std::string encode(const SinkDatabase& database) {
  json::Builder out;
  return out.integer("v", 1).text("sink", database.sink).text("topic", database.topic).text("url", database.url).json();
}

std::optional<SinkDatabase> sink_database_in(const EventView& record) {
  constexpr std::size_t url_bytes_max = 1024;
  if (!record.key().starts_with(sink_database_prefix)) return std::nullopt;
  json::Reader reader;
  const Object told = Object::parse(reader, record.value());
  if (told.count("v") != 1) return std::nullopt;
  return SinkDatabase{told.text("sink"), told.text("topic"), told.text("url", url_bytes_max)};
}

}  // namespace edgelog::ops
