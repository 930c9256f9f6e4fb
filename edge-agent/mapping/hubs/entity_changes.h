#pragma once
// Compares two mappings on all the entities that an input knows, also those that have been quiet. Pure.
#include <vector>

#include "common/fleet/entity_change.h"
#include "edge-agent/mapping/hubs/entities.h"

namespace edgelog::agent {

// Only the entities whose key, topic or fields would change. Nothing if `tried` is of an older or another family.
std::optional<std::vector<fleet::EntityChange>> changes_of_entities(const Entities& entities, const EntitiesRule& tried,
                                                                    const std::string& site);
// Those that homeassistant-5 would bring, encoded one in a line.
std::string changes_by_successor(const Entities& entities, const std::string& site);

}  // namespace edgelog::agent
