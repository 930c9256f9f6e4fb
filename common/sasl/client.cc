#include "common/sasl/client.h"

#include <fmt/format.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <algorithm>
#include <charconv>
#include <vector>

#include "common/base/assert.h"
#include "common/text/base64.h"

namespace edgelog::sasl {
namespace {

// Kafka's limits. Fewer would make the proof easy to crack, more would stall the caller.
constexpr int iterations_min = 4096, iterations_max = 16'384;
constexpr std::size_t challenge_bytes_max = 4096;

using Octets = std::vector<unsigned char>;

const unsigned char* octets_of(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }
std::string to_base64(const Octets& octets) { return text::base64(std::as_bytes(std::span(octets))); }

Octets hmac(const EVP_MD* hash, const Octets& key, std::string_view data) {
  Octets out(key.size());  // all keys of SCRAM have the hash's size
  ASSERT(HMAC(hash, key.data(), static_cast<int>(key.size()), octets_of(data), data.size(), out.data(), nullptr) !=
         nullptr);
  return out;
}

// Takes "NAME=VALUE," off the front. Empty if another name is there.
std::string_view take_attribute(std::string_view& message, std::string_view name) {
  const std::string_view attribute = message.substr(0, message.find(','));
  if (!attribute.starts_with(name)) return {};
  message.remove_prefix(std::min(message.size(), attribute.size() + 1));
  return attribute.substr(name.size());
}

}  // namespace

std::string fresh_nonce() {
  Octets random(24);
  ASSERT(RAND_bytes(random.data(), static_cast<int>(random.size())) == 1);
  return to_base64(random);
}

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
  const std::string_view signature = take_attribute(challenge, "v=");
  if (signature.size() != server_signature_.size() ||
      CRYPTO_memcmp(signature.data(), server_signature_.data(), signature.size()) != 0)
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

  const EVP_MD* const hash = credentials_.mechanism == "SCRAM-SHA-256" ? EVP_sha256() : EVP_sha512();
  const std::string& password = credentials_.password;
  Octets salted(static_cast<std::size_t>(EVP_MD_get_size(hash))), stored_key(salted.size());
  ASSERT(PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), octets_of(salt),
                           static_cast<int>(salt.size()), iterations, hash, static_cast<int>(salted.size()),
                           salted.data()) == 1);
  const Octets client_key = hmac(hash, salted, "Client Key");
  ASSERT(EVP_Digest(client_key.data(), client_key.size(), stored_key.data(), nullptr, hash, nullptr) == 1);

  const std::string without_proof = fmt::format("c=biws,r={}", nonce);  // "n,," in base64
  const std::string transcript = fmt::format("{},{},{}", first_bare(), challenge, without_proof);
  Octets proof = hmac(hash, stored_key, transcript);
  for (std::size_t i = 0; i < proof.size(); ++i) proof[i] ^= client_key[i];
  server_signature_ = to_base64(hmac(hash, hmac(hash, salted, "Server Key"), transcript));
  return fmt::format("{},p={}", without_proof, to_base64(proof));
}

}  // namespace edgelog::sasl
