#pragma once
// What another mapping would change about the events of a hub's entity. Only the site knows its entities, and only the
// server knows the alarm rules that depend on them.
#include <optional>
#include <string>
#include <string_view>

#include "common/json/builder.h"
#include "common/json/object.h"

namespace edgelog::fleet {

namespace ask {
// It has the arguments of `try_mapping`. The answer has a change in each line, and a verdict if any were left out.
inline constexpr std::string_view entity_changes = "entities";
}  // namespace ask

struct EntityShape {
  std::string key, topic;
  std::string fields;  // their names, separated by commas
  bool operator==(const EntityShape&) const = default;
};

struct EntityChange {
  EntityShape before, after;
  std::string site;  // Both keys begin with it and a slash.
};

inline std::string encode(const EntityChange& change) {
  const auto written = [](const EntityShape& shape) {
    return json::Builder().text("key", shape.key).text("topic", shape.topic).text("fields", shape.fields).json();
  };
  return json::Builder()
      .text("site", change.site)
      .raw("old", written(change.before))
      .raw("new", written(change.after))
      .json();
}

inline std::optional<EntityChange> decode_entity_change(std::string_view line) {
  const auto both = json::Object::parse(line);
  if (!both) return std::nullopt;
  const auto read = [](const json::Object& one) {
    return EntityShape{one.text("key"), one.text("topic"), one.text("fields")};
  };
  EntityChange change{read(both->object("old")), read(both->object("new")), both->text("site")};
  if (!change.after.key.starts_with(change.site + '/')) return std::nullopt;
  return change;
}

}  // namespace edgelog::fleet
