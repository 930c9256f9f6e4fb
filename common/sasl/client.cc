#include "common/sasl/client.h"

#include <fmt/format.h>

#include <charconv>

#include "common/text/base64.h"

namespace edgelog::sasl {
namespace {
constexpr std::size_t challenge_bytes_max = 4096;
}  // namespace

std::string Client::first_bare() const {
  std::string user;
  for (const char c : credentials_.user) user += c == '=' ? "=3D" : c == ',' ? "=2C" : std::string(1, c);
  return fmt::format("n={},r={}", user, nonce_);
}

std::string Client::first_message() const {
  if (credentials_.mechanism == "PLAIN")
    return fmt::format("{0}{1}{0}{2}", '\0', credentials_.user, credentials_.password);
  return fmt::format("n,,{}", first_bare());
}

Result<std::string> Client::answer(std::string_view challenge) {
  if (credentials_.mechanism == "PLAIN") return std::string();
  if (challenge.starts_with("e=")) return Error{Code::invalid, fmt::format("the server answered {:.128}", challenge)};
  if (server_signature_.empty()) return prove(challenge);
  if (!same_secret(take_attribute(challenge, "v="), server_signature_))
    return Error{Code::invalid, "the server did not prove that it knows the password: check its address"};
  return std::string();
}

// RFC 5802, section 3.
Result<std::string> Client::prove(std::string_view challenge) {
  std::string_view rest = challenge.substr(0, challenge_bytes_max);
  const std::string_view nonce = take_attribute(rest, "r=");
  const std::string salt = text::from_base64(take_attribute(rest, "s=")).value_or("");
  const std::string_view count = take_attribute(rest, "i=");
  int iterations = 0;
  const char* const count_end = count.data() + count.size();
  if (!nonce.starts_with(nonce_) || nonce == nonce_ || salt.empty() ||
      std::from_chars(count.data(), count_end, iterations).ptr != count_end)
    return Error{Code::invalid, "the server's SCRAM challenge is malformed"};
  if (iterations < iterations_min || iterations > iterations_max)
    return Error{Code::invalid, fmt::format("the server asks for {} SCRAM iterations; expected {} to {}", count,
                                            iterations_min, iterations_max)};

  const Scram scram = scram_named(credentials_.mechanism).value_or(Scram::sha512);
  const std::string salted = salted_password(scram, credentials_.password, salt, iterations);
  const Verifier keys = make_verifier(scram, salted, salt, iterations);
  const std::string without_proof = fmt::format("c=biws,r={}", nonce);  // "n,," in base64
  const std::string transcript = fmt::format("{},{},{}", first_bare(), challenge, without_proof);
  const std::string proof = exclusive_or(hmac(scram, salted, "Client Key"), hmac(scram, keys.stored_key, transcript));
  server_signature_ = text::base64(as_bytes(hmac(scram, keys.server_key, transcript)));
  return fmt::format("{},p={}", without_proof, text::base64(as_bytes(proof)));
}

}  // namespace edgelog::sasl
