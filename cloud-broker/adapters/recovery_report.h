#pragma once
// What `edgelog-broker recover` tells the operator on standard output, and what it asks.
#include <string>
#include <vector>

#include "cloud-broker/cluster/survivor_losses.h"
#include "cloud-broker/tier/snapshot.h"
#include "common/bucket/bucket.h"

namespace edgelog::broker {

// One line for each topic, with what this broker and the bucket have of it and what is lost.
void print_balance(const cluster::Survivor& survivor, cluster::RecoveryMode mode);
// Fails unless the partitions after `recover alone` have all that print_balance() has promised.
Status check_recovered(const cluster::Survivor& planned, const std::vector<cluster::SurvivingPartition>& result);

// Names the history in the bucket that `metadata` does not know, and the commands that bring it back. `cluster_id` is
// empty if this broker has no data. It changes nothing, and blocks.
Status print_forgotten_topics(bucket::Bucket& bucket, const tier::Snapshot& metadata, const std::string& cluster_id);

// Has the user type `word` on the terminal. An error means that the user has not agreed.
Status ask_for_consent(const std::string& word);

}  // namespace edgelog::broker
