#pragma once
// The client's side of one SASL login: PLAIN (RFC 4616), or SCRAM without channel binding (RFC 5802, RFC 7677). As in
// Kafka, names and passwords are used as UTF-8 without normalisation.
#include <array>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/sasl/scram.h"

namespace edgelog::sasl {

inline constexpr std::array<std::string_view, 3> mechanisms{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"};

struct Credentials {
  std::string mechanism, user, password;
};

class Client {
 public:
  Client(Credentials credentials, std::string nonce) : credentials_(std::move(credentials)), nonce_(std::move(nonce)) {}

  std::string first_message() const;
  // The next message; empty once the login is complete. With SCRAM the server has then proved itself too.
  Result<std::string> answer(std::string_view challenge);

 private:
  std::string first_bare() const;
  Result<std::string> prove(std::string_view challenge);

  Credentials credentials_;
  std::string nonce_;
  std::string server_signature_;  // as expected, in base64; empty before the proof
};

}  // namespace edgelog::sasl
