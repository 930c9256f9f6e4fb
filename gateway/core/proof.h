#pragma once
// The proof that a gateway has offered a command to an agent. The site repeats it with its outcome, and any gateway can
// check it at any later time without knowing the command. No site can compute one. Pure.
#include <cstdint>
#include <string_view>

#include "common/fleet/outcome.h"
#include "common/uplink/commands.h"

namespace edgelog::gateway {

// All that a reader may use to tell which command an outcome is about.
struct Offered {
  std::string_view agent, key;
  fleet::CommandId id;
  uplink::Correlation correlation = {};
};

std::int64_t proof_of(std::string_view secret, const Offered& offered);

}  // namespace edgelog::gateway
