#pragma once
// Whether a broker can list all the groups that it coordinates.
#include "cloud-broker/server/cluster_view.h"
#include "cloud-broker/server/group_service.h"
#include "common/wire/errors.h"

namespace edgelog::broker {

// Not none: this broker leads a partition of `__consumer_offsets` whose groups it has yet to load.
wire::ErrorCode why_groups_are_missing(GroupService& groups, const Controller& controller, const ClusterView& cluster,
                                       Store& store);

}  // namespace edgelog::broker
