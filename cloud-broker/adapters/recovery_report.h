#pragma once
// What `edgelog-broker recover` tells the operator on standard output, and what it asks.
#include <string>
#include <vector>

#include "cloud-broker/cluster/survivor_losses.h"
#include "cloud-broker/tier/snapshot.h"
#include "common/bucket/bucket.h"

namespace edgelog::broker {

// One line for each partition, with what this broker and the bucket have of it.
void print_holdings(const Store& store, const cluster::Survivor& survivor);
void print_losses(const std::vector<cluster::SurvivorLoss>& losses, cluster::RecoveryMode mode);

// Names the history in the bucket that `metadata` does not know, and the commands that bring it back. `cluster_id` is
// empty if this broker has no data. It changes nothing, and blocks.
Status print_forgotten_topics(bucket::Bucket& bucket, const tier::Snapshot& metadata, const std::string& cluster_id);

// Has the user type `word` on the terminal. An error means that the user has not agreed.
Status ask_for_consent(const std::string& word);

}  // namespace edgelog::broker
