#pragma once
// The two halves of make_plan(). Pure.
#include "cloud-broker/restore/plan.h"

namespace edgelog::restore {

// Sets the plan's topics, users, rights and asides.
void plan_metadata(Plan& plan, Sources sources, Choices choices);
// Adds one partition of the plan's topics.
void plan_partition(Plan& plan, Sources sources, Choices choices, const broker::TierKey& partition);

// The events of a history from an offset on.
Events events_from(std::string name, const History& history, Offset from);
// Changes or removes a record of the plan's metadata.
void set_record(Plan& plan, const broker::MetadataRecord& record);

}  // namespace edgelog::restore
