#pragma once
// Compares two mappings on all the entities that an input knows, also those that have been quiet. Pure.
#include <vector>

#include "common/fleet/entity_change.h"
#include "edge-agent/mapping/hubs/entities.h"

namespace edgelog::agent {

// Only the entities whose key, topic or fields would change. Nothing if `tried` reads no entities.
std::optional<std::vector<fleet::EntityChange>> changes_of_entities(const Entities& entities, const EntitiesRule& tried,
                                                                    const std::string& site);

}  // namespace edgelog::agent
