#pragma once
// Computes what each member of a consumer group is to have: resolves the subscriptions and runs the assignor.
#include "cloud-broker/group/consumer_group.h"

namespace edgelog::broker::group {

// The member whose heartbeat is being decided. The group does not have its changes yet.
struct Applicant {
  const std::string& id;
  const Subscription& subscription;
  const Reader& reader;
  const ConsumerGroup::Members::value_type* before;  // itself, or the static member that it replaces; null: it is new
};

struct Targets {
  std::map<std::string, Partitions> changed;        // by member; a member that is new has had nothing
  std::size_t partitions = 0;                       // of all members
  std::optional<std::set<std::string>> subscribed;  // none: a pattern cannot be resolved yet
};

Targets compute_targets(const ConsumerGroup& group, const Applicant& applicant, TopicDirectory& directory);

}  // namespace edgelog::broker::group
