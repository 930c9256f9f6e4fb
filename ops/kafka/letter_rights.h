#pragma once
// An `unresolved` dead letter holds a whole event, and every console may read the dead letters.
#include "ops/kafka/scan.h"

namespace edgelog::ops {

// Makes the search pass over such a letter, unless the log confirms that this login may read the event's topic.
void hide_unreadable_letters(Search& search, const ClusterOptions& login);

}  // namespace edgelog::ops
