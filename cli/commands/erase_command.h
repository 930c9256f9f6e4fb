#pragma once
// What `edgelog erase`, `edgelog import --undo` and `edgelog import --replace` share.
#include "cli/commands/call.h"
#include "erase/run/requests.h"
#include "erase/run/run.h"

namespace edgelog::ops::cli {

erasing::Run run_of(Call& call, erasing::Act& act);
// Waits for all stores, and prints the closing list, which begins with what `outcome` has. `events` takes the place of
// the log's count.
Status finish_run(Call& call, const erasing::Act& act, erasing::Run& run, erasing::Outcome outcome,
                  std::optional<std::int64_t> events = {});

}  // namespace edgelog::ops::cli
