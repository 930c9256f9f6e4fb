#pragma once
// The parts of a flow that read or write topics, from a snapshot's agents, jobs, groups and declarations.
#include "ops/model/flow_graph.h"

namespace edgelog::ops {

struct FlowStep {
  FlowPart part;
  std::set<std::string> reads = {}, tables = {}, writes = {};
};

// A script leaves the same group as a dead service. `edgelog group set` declares a service that must run.
bool may_have_finished(const Snapshot& snapshot, const Group& group);

// Why its consumers do not pass data on; empty: they do.
std::string fault_of_group(const Group& group);

// By kind and name. The instances of a job on several workers are one step, together with its consumer group.
std::vector<FlowStep> steps_of(const Snapshot& snapshot);

}  // namespace edgelog::ops
