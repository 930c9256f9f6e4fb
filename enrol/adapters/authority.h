#pragma once
// The certificate authority. Everything that it signs is valid from 1970 on, because a site's clock may be unset.
// Any thread.
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/enrol/pki.h"

namespace edgelog::enrol {

struct Subject {
  std::string name;
  Key key;
  std::optional<WallMillis> expires = {};  // nothing: never
  std::string serial = {};                 // empty: a random one
  std::vector<std::string> hosts = {};     // with them it is a server's certificate, without a client's
};

class Authority {
 public:
  static Authority create();
  // Code::invalid unless both are PEM and belong together. The key file of a successor has its own certificate, which
  // counts.
  static Result<Authority> from_pem(const std::string& key, const std::string& certificate);
  // The same key and subject, valid from 1970 and without an end. What the old certificate verified, this one does.
  Authority with_unlimited_dates() const;

  // A new CA, whose key this one certifies.
  Authority successor() const;
  bool succeeds(const Authority& former) const;
  // The newest first.
  std::vector<Key> former_keys() const;
  // Its certificate and the links to the former CAs, as in common/enrol/succession.h.
  std::string chain_pem() const;
  std::string key_file_text() const { return key_.private_pem() + chain_pem(); }
  // The key's fingerprint, in hexadecimal.
  std::string id() const;

  const Key& key() const { return key_; }
  const Certificate& certificate() const { return certificate_; }
  Certificate issue(const Subject& subject) const;
  // In PEM format. It never expires: Mosquitto would refuse every site then.
  std::string revocation_list(const std::set<std::string>& serials) const;
  // Whether `pem` is this CA's list of exactly these serial numbers.
  bool revokes_exactly(const std::string& pem, const std::set<std::string>& serials) const;

 private:
  Authority(Key key, Certificate certificate) : key_(std::move(key)), certificate_(std::move(certificate)) {}

  Key key_;
  Certificate certificate_;
  std::vector<Certificate> links_;  // Empty, or its key as certified by the former CA, and so on to the first CA.
};

// A line of Mosquitto's password file, for a random password. The same arguments give the same line.
std::string password_line(std::string_view user, std::string_view password);

}  // namespace edgelog::enrol
