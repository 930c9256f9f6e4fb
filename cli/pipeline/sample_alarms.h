#pragma once
// The alarms that a test's samples raise, by the code with which `edgelog watch` reads events.
#include <set>

#include "cli/pipeline/samples.h"

namespace edgelog::ops::applying {

// Returns "KEY: TITLE" for each. `results` are those of queries with `alarm`, and have its header. The last value of
// each device holds from then on, so a rule's time elapses unless a sample ends the wait.
Result<std::set<std::string>> alarms_of(const Folder& folder, const std::vector<SampleEvent>& events,
                                        const std::vector<SampleEvent>& results);

}  // namespace edgelog::ops::applying
