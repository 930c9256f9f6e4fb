#pragma once
// What an input's settings say that can never work, although each of them is valid for itself. main's thread, at start.
#include <string>
#include <vector>

#include "edge-agent/adapters/agent_config.h"

namespace edgelog::agent {

struct Objection {
  std::string_view key;  // of [[input]]
  std::string expected;
};

// `others`: the inputs before this one.
std::vector<Objection> objections(const InputConfig& input, const std::vector<InputConfig>& others);
// A sentence for each subscriber that stores what an earlier one stores. Released agents run so, so it is no objection.
std::vector<std::string> doubled_inputs(const std::vector<InputConfig>& inputs);
// Refuses an HTTP input to which anyone on the network could post, unless its owner says so or it has run before.
Status check_logins(const AgentConfig& config);
// A stream that the mapping names after the site, where that makes no Kafka topic; empty: there is none.
std::string impossible_stream(const Mapping& mapping, const std::string& site);

}  // namespace edgelog::agent
