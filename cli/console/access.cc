#include "cli/console/access.h"

#include "common/text/host.h"

namespace edgelog::cli {

std::optional<http::Answer> Access::refusal(const http::Request& request, Right needed) const {
  if (state_token.empty() && events_token.empty()) {
    // Any web page can point a name of its own at 127.0.0.1 (DNS rebinding), but it cannot change the Host header.
    if (text::is_loopback(request.header("host"))) return std::nullopt;
    return http::error(403, "Without a token, the console answers only as localhost. Give it --token-file.");
  }
  const auto has = [&](const std::string& token) {
    return !token.empty() && http::Login{.token = token}.admits(request);
  };
  if (has(events_token)) return std::nullopt;
  if (!has(state_token)) return http::Login{.token = state_token + events_token}.challenge();
  if (needed == Right::state) return std::nullopt;
  return http::error(403, "This token may not read events. Sign in with the one in the console's --events-token-file.");
}

}  // namespace edgelog::cli
