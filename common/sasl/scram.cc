#include "common/sasl/scram.h"

#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <algorithm>

#include "common/base/assert.h"
#include "common/text/base64.h"

namespace edgelog::sasl {
namespace {

const EVP_MD* hash_of(Scram scram) { return scram == Scram::sha256 ? EVP_sha256() : EVP_sha512(); }
const unsigned char* octets_of(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }
unsigned char* room_in(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }
int size_of(std::string_view text) { return static_cast<int>(text.size()); }

}  // namespace

std::string_view name_of(Scram scram) { return scram == Scram::sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512"; }

std::optional<Scram> scram_named(std::string_view name) {
  for (const Scram scram : scram_mechanisms)
    if (name_of(scram) == name) return scram;
  return std::nullopt;
}

std::optional<Scram> scram_numbered(std::int8_t number) {
  for (const Scram scram : scram_mechanisms)
    if (static_cast<std::int8_t>(scram) == number) return scram;
  return std::nullopt;
}

std::size_t key_bytes(Scram scram) { return scram == Scram::sha256 ? 32 : 64; }

std::string salted_password(Scram scram, std::string_view password, std::string_view salt, std::int32_t iterations) {
  std::string out(key_bytes(scram), '\0');
  ASSERT(PKCS5_PBKDF2_HMAC(password.data(), size_of(password), octets_of(salt), size_of(salt), iterations,
                           hash_of(scram), size_of(out), room_in(out)) == 1);
  return out;
}

Verifier make_verifier(Scram scram, std::string_view salted, std::string_view salt, std::int32_t iterations) {
  return {std::string(salt), iterations, digest(scram, hmac(scram, salted, "Client Key")),
          hmac(scram, salted, "Server Key")};
}

std::string hmac(Scram scram, std::string_view key, std::string_view data) {
  std::string out(key_bytes(scram), '\0');
  ASSERT(HMAC(hash_of(scram), key.data(), size_of(key), octets_of(data), data.size(), room_in(out), nullptr) !=
         nullptr);
  return out;
}

std::string digest(Scram scram, std::string_view data) {
  std::string out(key_bytes(scram), '\0');
  ASSERT(EVP_Digest(data.data(), data.size(), room_in(out), nullptr, hash_of(scram), nullptr) == 1);
  return out;
}

std::string exclusive_or(std::string a, std::string_view b) {
  ASSERT(a.size() == b.size());
  for (std::size_t i = 0; i < a.size(); ++i) a[i] = static_cast<char>(a[i] ^ b[i]);
  return a;
}

bool same_secret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string random_bytes(std::size_t count) {
  std::string out(count, '\0');
  ASSERT(RAND_bytes(room_in(out), size_of(out)) == 1);
  return out;
}

std::string fresh_nonce() { return text::base64(as_bytes(random_bytes(24))); }

std::string_view take_attribute(std::string_view& message, std::string_view name) {
  const std::string_view attribute = message.substr(0, message.find(','));
  if (!attribute.starts_with(name)) return {};
  message.remove_prefix(std::min(message.size(), attribute.size() + 1));
  return attribute.substr(name.size());
}

}  // namespace edgelog::sasl
