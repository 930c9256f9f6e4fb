#include "edge-agent/commands/poller.h"

#include <fmt/format.h>

namespace edgelog::commands {

std::string reason_for(uplink::OfferState state, const std::string& topic) {
  switch (state) {
    case uplink::OfferState::open: return "";
    case uplink::OfferState::not_declared:
      return fmt::format("{0} is no topic for commands; on a server, run `edgelog topic create {0} --commands 1h`",
                         topic);
    case uplink::OfferState::twins:
      return "two machines run under this agent's name, so neither takes commands; stop one of them";
    case uplink::OfferState::other_agent:
      return fmt::format(
          "this agent is not recorded for its site, or another agent of the site takes {} too; see `edgelog site "
          "list`, "
          "and keep the table in one file",
          topic);
  }
  return fmt::format("the gateway gives this site no commands of {}; `edgelog status` says why", topic);
}

std::string Poller::problem(const std::string& topic) const {
  if (unanswered_ > unanswered_max)
    return fmt::format("no gateway answers the poll for {}; those up to 0.5 carry no commands", topic);
  return reason_for(state_, topic);
}

}  // namespace edgelog::commands
