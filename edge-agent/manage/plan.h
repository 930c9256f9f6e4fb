#pragma once
// What a site runs under a bundle: its own file, with the bundle laid over it. This is where an order's power ends. It
// cannot move, rename or remove an input of the site's file, reach an address that the file does not name, make the
// agent publish to devices, or let a stream drop events sooner. It opens no file but those of the time zones.
#include <map>
#include <string>
#include <vector>

#include "common/fleet/order.h"
#include "edge-agent/adapters/agent_config.h"

namespace edgelog::agent {

struct Plan {
  std::vector<InputConfig> inputs;
  std::map<std::string, StreamSettings> streams;
};

inline Plan own_plan(const AgentConfig& own) { return {own.inputs, own.core.streams}; }

// `running` has the inputs that stay open during the trial; at a start there are none. Code::invalid says what the site
// refuses, and why.
Result<Plan> make_plan(const AgentConfig& own, const Plan& running, const fleet::Bundle& bundle);

using MessagesByInput = std::map<std::string, std::uint64_t>;

// How many messages have put `next` to the test: the fewest at any input that it adds or changes, since a busy input
// proves nothing about an idle one. If it changes no input, all messages count.
std::uint64_t testing_messages(const Plan& running, const Plan& next, const MessagesByInput& mapped);

// The mapping `name`, which ships or is a file of the bundle, as it would replace `input`'s. It keeps the secrets.
Result<Mapping> mapping_for(const InputConfig& input, const fleet::Bundle& bundle, const std::string& name);

}  // namespace edgelog::agent
