#include "common/enrol/succession.h"

#include <openssl/x509v3.h>

namespace edgelog::enrol {

std::vector<Certificate> certificates_in(std::string_view pem) {
  constexpr std::string_view beginning = "-----BEGIN CERTIFICATE-----";
  std::vector<Certificate> all;
  for (std::size_t at = pem.find(beginning); at != std::string_view::npos; at = pem.find(beginning, at + 1))
    if (auto certificate = Certificate::from_pem(pem.substr(at))) all.push_back(std::move(*certificate));
  return all;
}

bool descends_from(std::span<const Certificate> chain, const std::string& fingerprint) {
  for (std::size_t i = 1; i < chain.size(); ++i) {
    const Key issuer = chain[i].key();
    if (!chain[i - 1].is_signed_by(issuer)) return false;
    if (issuer.fingerprint() == fingerprint) return true;
    // The CA also signs the keys of sites and of Mosquitto, which must not pass for its successors.
    if (X509_check_ca(chain[i].get()) != 1) return false;
  }
  return false;
}

}  // namespace edgelog::enrol
