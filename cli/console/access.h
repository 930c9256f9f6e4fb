#pragma once
// Who may see what. Events are a right of their own, because door events identify people.
#include <optional>

#include "common/http/server.h"

namespace edgelog::cli {

enum class Right : std::uint8_t { state, events };

struct Access {
  std::string state_token, events_token;  // the second includes the first; with neither, local users have both rights

  // Nothing if the request has the right.
  std::optional<http::Answer> refusal(const http::Request& request, Right needed) const;
};

}  // namespace edgelog::cli
