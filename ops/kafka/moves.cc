#include "ops/kafka/moves.h"

#include <algorithm>

#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/event_columns.h"

namespace edgelog::ops {

std::string encode(const MovedTopic& moved) {
  std::vector<std::string> queries;
  std::ranges::transform(moved.queries, std::back_inserter(queries), json::quoted);
  json::Builder value;
  value.integer("v", 1).integer("until_ms", moved.until_ms).boolean("in_lake", moved.is_in_lake);
  return value.array("queries", queries).json();
}

std::optional<MovedTopic> parse_moved_topic(std::string_view value) {
  const auto told = json::Object::parse(value);
  if (!told || told->integer("v") != 1) return std::nullopt;
  MovedTopic moved{told->integer("until_ms"), told->is_true("in_lake")};
  if (moved.until_ms <= 0 || !text::is_calendar_time(moved.until_ms)) return std::nullopt;
  for (const json::Value& query : told->array("queries")) moved.queries.emplace_back(query.text);
  return moved;
}

}  // namespace edgelog::ops
