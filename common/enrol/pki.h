#pragma once
// Keys and certificates, over OpenSSL. The objects never change: copies share them, and any thread may use them.
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"

struct evp_pkey_st;
struct x509_st;

namespace edgelog::enrol {

inline constexpr std::size_t fingerprint_bytes = 16;

std::string random_bytes(std::size_t count);
std::string sha256(std::string_view bytes);

class Key {
 public:
  // Takes one reference.
  explicit Key(evp_pkey_st* key);
  static Key generate();  // on the curve P-256
  static std::optional<Key> from_private_pem(std::string_view pem);
  static std::optional<Key> from_public_pem(std::string_view pem);

  std::string private_pem() const;
  std::string public_pem() const;
  // The start of the public key's SHA-256.
  std::string fingerprint() const;
  bool is_p256() const;
  // Over the message's SHA-256. Only a private key can sign.
  std::string sign(std::string_view message) const;
  bool has_signed(std::string_view message, std::string_view signature) const;
  evp_pkey_st* get() const { return key_.get(); }

 private:
  std::shared_ptr<evp_pkey_st> key_;
};

class Certificate {
 public:
  // Takes one reference. The certificate must have a public key that OpenSSL can read.
  explicit Certificate(x509_st* certificate);
  static std::optional<Certificate> from_pem(std::string_view pem);

  std::string pem() const;
  std::string name() const;    // the subject's common name
  std::string serial() const;  // hexadecimal, in lower case
  std::vector<std::string> hosts() const;
  WallMillis expires() const;
  Key key() const;
  bool is_for_clients() const;
  // Checks the signature, and no dates.
  bool is_signed_by(const Key& key) const;
  x509_st* get() const { return certificate_.get(); }

 private:
  std::shared_ptr<x509_st> certificate_;
};

// A host name or IP address as Certificate::hosts() spells it; nothing if it is neither.
std::optional<std::string> canonical_host(std::string host);

}  // namespace edgelog::enrol
