#include "common/net/certificate.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <array>
#include <memory>
#include <string_view>

namespace edgelog::io {
namespace {

std::string_view asn1_bytes(const ASN1_STRING* value) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
          static_cast<std::size_t>(ASN1_STRING_length(value))};
}

}  // namespace

std::string common_name_of(const X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  const int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  return index < 0 ? "" : std::string(asn1_bytes(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index))));
}

std::string certificate_name(const std::string& path) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(path.c_str(), "r"), BIO_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      file ? PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr) : nullptr, X509_free);
  ERR_clear_error();
  return certificate ? common_name_of(certificate.get()) : "";
}

std::vector<std::string> hosts_of(const X509* certificate) {
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  std::vector<std::string> hosts;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_DNS) hosts.emplace_back(asn1_bytes(name->d.dNSName));
    if (name->type != GEN_IPADD) continue;
    const std::string_view address = asn1_bytes(name->d.iPAddress);
    if (address.size() == sizeof(in_addr)) hosts.push_back(ip_address_text(AF_INET, address.data()));
    if (address.size() == sizeof(in6_addr)) hosts.push_back(ip_address_text(AF_INET6, address.data()));
  }
  return hosts;
}

std::string ip_address_text(int family, const void* address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  ::inet_ntop(family, address, text.data(), text.size());
  return text.data();
}

// Without time_t, which ends in 2038 on some small machines.
WallMillis wall_time_of(const ASN1_TIME* time) {
  const std::unique_ptr<ASN1_TIME, decltype(&ASN1_TIME_free)> epoch(ASN1_TIME_set(nullptr, 0), ASN1_TIME_free);
  int days = 0, rest_seconds = 0;
  ASN1_TIME_diff(&days, &rest_seconds, epoch.get(), time);
  return WallMillis{(std::int64_t{days} * 86'400 + rest_seconds) * 1000};
}

}  // namespace edgelog::io
