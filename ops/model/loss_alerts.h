#pragma once
// Which losses ask for an action, and which are history. Dead letters and unheard periods alert while they go on. Lost
// events alert for a day, or until somebody acknowledges them.
#include "ops/model/alerts.h"

namespace edgelog::ops {

bool is_alerting(const Loss& loss, std::int64_t now_ms);
Finding finding_of_loss(const Snapshot& snapshot, const Loss& loss);
// Appends the findings of the kinds lost_events, dead_letters and unheard.
void examine_losses(const Snapshot& snapshot, std::vector<Finding>& findings);
// The dead letters and long unheard periods that have ended in the last day, for the digest.
std::vector<Finding> past_mishaps(const Snapshot& snapshot);

}  // namespace edgelog::ops
