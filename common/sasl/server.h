#pragma once
// The server's side of one SASL login: PLAIN (RFC 4616), or SCRAM without channel binding (RFC 5802, RFC 7677). All
// input is a stranger's. Nobody may act for another user, so an authorization id must be the user's own name.
#include <optional>
#include <string>
#include <string_view>

#include "common/sasl/scram.h"

namespace edgelog::sasl {

struct PlainLogin {
  std::string user, password;
};
std::optional<PlainLogin> parse_plain(std::string_view message);
// Takes milliseconds.
bool password_matches(Scram scram, const Verifier& verifier, std::string_view password);

// For a user who does not exist: no password matches it, and its salt is the same in every attempt, like a real one.
Verifier decoy_verifier(Scram scram, std::string_view key, std::string_view user);

class ScramServer {
 public:
  // Nothing: the client's first message is malformed.
  static std::optional<ScramServer> begin(Scram scram, std::string_view message);
  const std::string& user() const { return user_; }
  // The server's first message. `nonce` is fresh and has no comma.
  std::string challenge(Verifier verifier, std::string_view nonce);
  // The server's final message, if the client's proves the password.
  std::optional<std::string> finish(std::string_view message) const;

 private:
  explicit ScramServer(Scram scram) : scram_(scram) {}

  Scram scram_;
  std::string user_, header_, client_nonce_, nonce_;
  std::string transcript_;  // both first messages
  Verifier verifier_;
};

}  // namespace edgelog::sasl
