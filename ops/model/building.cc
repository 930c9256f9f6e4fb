#include "ops/model/building.h"

#include "common/uplink/names.h"

namespace edgelog::ops {

std::int64_t sender_named(std::string_view agent) { return sender_of(uplink::make_producer_id(agent, 0)); }

std::string zone_of(const fleet::Labels& labels) {
  for (const char* name : {"time_zone", "zone"})
    if (const auto found = labels.find(name); found != labels.end()) return found->second;
  return "";
}

std::vector<std::string> Building::agent_names(bool ended) const {
  std::vector<std::string> names;
  for (const Assignment& one : agents)
    if (one.ended == ended) names.push_back(one.agent);
  return names;
}

}  // namespace edgelog::ops
