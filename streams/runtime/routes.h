#pragma once
// The HTTP routes of edgelog-streams: README.md, "HTTP".
#include <functional>
#include "common/http/server.h"
#include "streams/runtime/catalog.h"

namespace edgelog::streams {

// Results may identify people. They need `token` if there is one, and else a client on this machine.
void serve_queries(http::Server& server, const Environment& environment, const Catalog& catalog,
                   const std::string& token, const std::function<std::string()>& status);

}  // namespace edgelog::streams
