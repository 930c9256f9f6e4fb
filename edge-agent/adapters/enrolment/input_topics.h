#pragma once
// Which topics an [[input]] of the agent's file reads.
#include <string>
#include <vector>

#include "common/config/table.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

struct InputTopics {
  Mapping mapping;
  std::vector<std::string> filters;

  bool has_rule_for(std::string_view topic) const;
};

// It reads nothing if its mapping is missing or wrong; the agent says so when it starts.
InputTopics topics_of_input(const config::Table& input);
// Of an input with this shipped mapping and no `filters`.
InputTopics topics_of_new_input(const std::string& mapping, const std::string& base_topic);

}  // namespace edgelog::agent
