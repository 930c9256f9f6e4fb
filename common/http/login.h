#pragma once
// Who may use a route.
#include <string>
#include <string_view>

#include "common/http/message.h"

namespace edgelog::http {

inline constexpr std::string_view login_realm = "edgelog";

// Whoever sends the token (Bearer), or the user and password (Basic). With neither, anybody.
struct Login {
  std::string user = {}, password = {};
  std::string token = {};
  // A Server then also takes the password by Digest, and the token as `token` or `access_token` in the query.
  bool for_devices = false;

  bool has_password() const { return !user.empty() || !password.empty(); }
  bool admits(const Request& request) const;
  // Removes each parameter that holds the token from the request's query, and returns whether there was one.
  bool take_token_from_query(Request& request) const;
  // 401, with the schemes that would do.
  Answer challenge() const;
};

// The time that this takes tells nothing about the secret, which is not empty.
bool same_secret(std::string_view given, std::string_view secret);

}  // namespace edgelog::http
