#pragma once
// What a site does with its copies of the events that it delivered before it enrolled at another server. That server
// may belong to somebody else, so the person who enrols the site decides (docs/internals/formats.md, "The agent's
// copies").
#include <optional>
#include <string>

#include "common/base/result.h"
#include "edge-agent/core/config.h"

namespace edgelog::agent {

struct ServerChange {
  std::string data;                  // the agent's data folder
  std::string former_ca, new_ca;     // fingerprints in hexadecimal; the former is empty if it is not known
  std::optional<bool> resends = {};  // by --resend or --no-resend
};

// Says how many delivered events the site has, asks whether to send them unless a flag says so, and stores the answer.
// It does nothing unless the CA changes. Call it before the new certificate is stored, since a running agent then
// connects.
Status decide_on_former_events(const ServerChange& change);

// The stored answer. It is empty if there is none.
FormerServer read_former_server(const std::string& data);

}  // namespace edgelog::agent
