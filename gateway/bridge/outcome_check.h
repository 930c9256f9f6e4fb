#pragma once
// Decides whether a site's batch may enter edgelog.outcomes. A site speaks only of commands that it was offered, and
// only in its own name, so the readers of that topic need no check of their own. Pure.
#include <string_view>

#include "common/record/batch.h"

namespace edgelog::gateway {

// `batch` is one whole batch. A fence passes if it holds nothing that a reader could take for an outcome.
bool has_only_proven_outcomes(Bytes batch, std::string_view agent, std::string_view secret, record::Scratch& scratch);

}  // namespace edgelog::gateway
