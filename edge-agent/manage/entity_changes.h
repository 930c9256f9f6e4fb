#pragma once
// Compares two mappings on all the entities that an input knows, also those that have been quiet. Loop thread.
#include "common/fleet/entity_change.h"
#include "edge-agent/agent/intake.h"

namespace edgelog::agent {

// Only the entities whose key, topic or fields would change. Nothing if `tried` is of an older or another family.
std::optional<std::vector<fleet::EntityChange>> changes_of_entities(const Intake& intake, const EntitiesRule& tried);

}  // namespace edgelog::agent
