#pragma once
// The part of `edgelog agent try` that says which detectors and alarm rules a hub's new mapping would stop.
#include <string>
#include <string_view>

#include "cli/commands/call.h"

namespace edgelog::ops::cli {

struct MappingEffects {
  std::string lines, summary;
};
// `changes` is a site's answer to fleet::ask::entity_changes. The summary says so if the rules
// could not be read.
MappingEffects effects_on_alarms(Call& call, std::string_view changes);

}  // namespace edgelog::ops::cli
