#pragma once
// What the commands that change or delete a topic have to say about its history in the bucket.
#include <string>

#include "cli/commands/consent.h"

namespace edgelog::ops::cli {

Status topic_list_deleted(Call& call);

// What deleting the topic would lose, and what would stay in the bucket.
void add_deletion(Consequences& consequences, Cluster& cluster, const std::string& topic);
// Likewise for turning its tiering off. It adds nothing if no event would leave the log.
void add_end_of_tiering(Consequences& consequences, Cluster& cluster, const std::string& topic);
// After either: a sentence on what has been set aside since that time, with a space before it. It may be empty.
std::string set_aside_text(Cluster& cluster, const std::string& topic, WallMillis since);
// After a deletion: unless it can be undone, tells the sites not to send the topic's events again.
// Otherwise it records the deletion, so that their gaps for it count as no loss.
void announce_if_erased(Cluster& cluster, const std::string& topic, WallMillis deleted);

}  // namespace edgelog::ops::cli
