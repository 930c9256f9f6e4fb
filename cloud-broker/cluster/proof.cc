#include "cloud-broker/cluster/proof.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "common/base/assert.h"

namespace edgelog::broker::cluster {

namespace {

Proof hmac(const std::string& secret, Bytes message) {
  Proof out{};
  unsigned size = 0;
  const auto* const done = HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
                                reinterpret_cast<const unsigned char*>(message.data()), message.size(),
                                reinterpret_cast<unsigned char*>(out.data()), &size);
  ASSERT(done != nullptr && size == out.size());
  return out;
}

}  // namespace

Proof prove(const std::string& secret, Side side, const Introduction& client, const Introduction& server) {
  Buffer message{static_cast<std::byte>(side)};
  wire::encode(HelloRequest{client}, hello_api.last, message);
  wire::encode(HelloRequest{server}, hello_api.last, message);
  return hmac(secret, message);
}

bool proves(Bytes claimed, const Proof& expected) {
  return claimed.size() == expected.size() && CRYPTO_memcmp(claimed.data(), expected.data(), expected.size()) == 0;
}

Proof derive_key(const std::string& secret) { return hmac(secret, as_bytes("encryption between brokers")); }

std::string derive_cluster_id(const std::string& secret, const std::string& unique) {
  constexpr char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  constexpr std::size_t characters = 22;  // of 16 bytes, as Kafka writes ids
  const std::string message = "cluster id " + unique;
  const Proof digest = hmac(secret, as_bytes(message));
  std::string out;
  for (std::size_t i = 0; i < characters; ++i) {
    // The last character holds 2 bits of the 128.
    const unsigned bits = std::to_integer<unsigned>(digest[i]) & (i + 1 == characters ? 0x30U : 0x3fU);
    out += alphabet[bits];
  }
  return out;
}

}  // namespace edgelog::broker::cluster
