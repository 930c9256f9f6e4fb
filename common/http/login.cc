#include "common/http/login.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/text/base64.h"
#include "common/text/strings.h"

namespace edgelog::http {

bool same_secret(std::string_view given, std::string_view secret) {
  std::size_t difference = given.size() ^ secret.size();
  for (std::size_t i = 0; i < given.size(); ++i)
    difference |= static_cast<unsigned char>(given[i] ^ secret[i % secret.size()]);
  return difference == 0;
}

bool Login::admits(const Request& request) const {
  if (!has_password() && token.empty()) return true;
  const std::string_view header = request.header("authorization");
  const std::string scheme = text::lower_case(header.substr(0, header.find(' ')));
  const std::string_view given = header.substr(std::min(header.find_first_not_of(' ', scheme.size()), header.size()));
  if (scheme == "bearer") return !token.empty() && same_secret(given, token);
  return has_password() && scheme == "basic" && same_secret(given, text::base64(as_bytes(user + ":" + password)));
}

// People paste a token into a URL as it is, so its + and % may not be encoded.
bool Login::take_token_from_query(Request& request) const {
  if (token.empty() || request.raw_query.empty()) return false;
  bool found = false;
  std::string others;
  for (const std::string& parameter : text::split(request.raw_query, '&')) {
    std::string_view value = parameter;
    const std::string name(text::take_until(value, '='));
    if ((name == "token" || name == "access_token") &&
        (same_secret(value, token) || same_secret(text::percent_decoded(value), token))) {
      found = true;
      request.query.erase(name);
    } else {
      others += (others.empty() ? "" : "&") + parameter;
    }
  }
  if (found) request.raw_query = std::move(others);
  return found;
}

Answer Login::challenge() const {
  Answer answer = error(401, "the Authorization header is missing or wrong");
  if (has_password()) answer.headers.emplace_back("WWW-Authenticate", fmt::format("Basic realm=\"{}\"", login_realm));
  if (!token.empty()) answer.headers.emplace_back("WWW-Authenticate", fmt::format("Bearer realm=\"{}\"", login_realm));
  return answer;
}

}  // namespace edgelog::http
