#include "edge-agent/mapping/hubs/entity_changes.h"

#include <utility>

namespace edgelog::agent {
namespace {

std::string_view example_state(std::string_view domain) {
  if (domain == "binary_sensor") return "on";
  return domain == "cover" ? "open" : "1";
}

fleet::EntityShape shape_of_entity(const ListedEntity& entity, const EntitiesRule& rule, const std::string& site) {
  Attributes example = entity.attributes;
  example.set("state", example_state(entity.domain));
  if (entity.domain == "event") example.set("event_type", "press");
  EntityEvent event = entity.named;
  describe_entity(rule, entity.domain, example, event);
  fleet::EntityShape shape{site + '/' + event.key(), event.stream, {}};
  if (const auto value = json::Object::parse(event.value))
    for (const json::Field& field : *value) shape.fields.append(shape.fields.empty() ? "" : ",").append(field.name);
  return shape;
}

}  // namespace

std::optional<std::vector<fleet::EntityChange>> changes_of_entities(const Entities& entities, const EntitiesRule& tried,
                                                                    const std::string& site) {
  const EntitiesRule& present = entities.announced().rule();
  std::vector<fleet::EntityChange> changes;
  if (!present.used()) return changes;
  if (!tried.used()) return std::nullopt;
  entities.visit([&](const ListedEntity& entity) {
    fleet::EntityChange change{shape_of_entity(entity, present, site), shape_of_entity(entity, tried, site), site};
    if (change.before != change.after) changes.push_back(std::move(change));
  });
  return changes;
}

}  // namespace edgelog::agent
