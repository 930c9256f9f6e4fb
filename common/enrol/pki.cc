#include "common/enrol/pki.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <array>

#include "common/base/assert.h"
#include "common/net/certificate.h"
#include "common/text/strings.h"

namespace edgelog::enrol {
namespace {

using Bio = std::unique_ptr<BIO, decltype(&BIO_free)>;
using Digest = std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)>;

const unsigned char* octets_of(std::string_view bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }

template <class Read>
auto read_pem(std::string_view pem, Read read) {
  const Bio input(BIO_new_mem_buf(pem.empty() ? "" : pem.data(), static_cast<int>(pem.size())), BIO_free);
  return read(input.get(), nullptr, [](char*, int, int, void*) { return -1; }, nullptr);  // never ask the terminal
}

template <class Write>
std::string written_by(Write write) {
  const Bio output(BIO_new(BIO_s_mem()), BIO_free);
  ASSERT(output && write(output.get()) == 1);
  std::string text(BIO_ctrl_pending(output.get()), '\0');
  BIO_read(output.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

std::string_view bytes_of(const ASN1_STRING* value) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
          static_cast<std::size_t>(ASN1_STRING_length(value))};
}

}  // namespace

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  ASSERT(RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(count)) == 1);
  return bytes;
}

std::string sha256(std::string_view bytes) {
  std::string digest(32, '\0');
  auto* const out = reinterpret_cast<unsigned char*>(digest.data());
  ASSERT(EVP_Digest(bytes.data(), bytes.size(), out, nullptr, EVP_sha256(), nullptr) == 1);
  return digest;
}

Key::Key(evp_pkey_st* key) : key_(key, EVP_PKEY_free) { ASSERT(key != nullptr); }

Key Key::generate() { return Key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")); }

std::optional<Key> Key::from_private_pem(std::string_view pem) {
  EVP_PKEY* const key = read_pem(pem, PEM_read_bio_PrivateKey);
  return key != nullptr ? std::optional(Key(key)) : std::nullopt;
}

std::optional<Key> Key::from_public_pem(std::string_view pem) {
  EVP_PKEY* const key = read_pem(pem, PEM_read_bio_PUBKEY);
  return key != nullptr ? std::optional(Key(key)) : std::nullopt;
}

std::string Key::sign(std::string_view message) const {
  const Digest context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  auto size = static_cast<std::size_t>(EVP_PKEY_get_size(get()));
  std::string signature(size, '\0');
  ASSERT(context && EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, get()) == 1);
  ASSERT(EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size, octets_of(message),
                        message.size()) == 1);
  signature.resize(size);
  return signature;
}

bool Key::has_signed(std::string_view message, std::string_view signature) const {
  const Digest context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  const bool valid =
      context && EVP_DigestVerifyInit(context.get(), nullptr, EVP_sha256(), nullptr, get()) == 1 &&
      EVP_DigestVerify(context.get(), octets_of(signature), signature.size(), octets_of(message), message.size()) == 1;
  ERR_clear_error();  // or this thread's next TLS call would report it
  return valid;
}

std::string Key::private_pem() const {
  return written_by(
      [this](BIO* to) { return PEM_write_bio_PrivateKey(to, get(), nullptr, nullptr, 0, nullptr, nullptr); });
}

std::string Key::public_pem() const {
  return written_by([this](BIO* to) { return PEM_write_bio_PUBKEY(to, get()); });
}

std::string Key::fingerprint() const {
  return sha256(written_by([this](BIO* to) { return i2d_PUBKEY_bio(to, get()); })).substr(0, fingerprint_bytes);
}

bool Key::is_p256() const {
  std::array<char, 32> curve{};
  if (EVP_PKEY_get_group_name(get(), curve.data(), curve.size(), nullptr) != 1) return false;
  // The point at infinity can be read, but not written again.
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> check(EVP_PKEY_CTX_new(get(), nullptr),
                                                                          EVP_PKEY_CTX_free);
  return std::string_view(curve.data()) == SN_X9_62_prime256v1 && EVP_PKEY_public_check_quick(check.get()) == 1;
}

Certificate::Certificate(x509_st* certificate) : certificate_(certificate, X509_free) {}

std::optional<Certificate> Certificate::from_pem(std::string_view pem) {
  const Certificate read(read_pem(pem, PEM_read_bio_X509));
  if (read.get() == nullptr || X509_get0_pubkey(read.get()) == nullptr) return std::nullopt;
  return read;
}

std::string Certificate::pem() const {
  return written_by([this](BIO* to) { return PEM_write_bio_X509(to, get()); });
}

std::string Certificate::name() const { return io::common_name_of(get()); }

std::string Certificate::serial() const { return text::hex(bytes_of(X509_get0_serialNumber(get()))); }

std::vector<std::string> Certificate::hosts() const { return io::hosts_of(get()); }

WallMillis Certificate::expires() const { return io::wall_time_of(X509_get0_notAfter(get())); }

Key Certificate::key() const { return Key(X509_get_pubkey(get())); }

bool Certificate::is_for_clients() const {
  return (X509_get_extension_flags(get()) & EXFLAG_XKUSAGE) != 0 &&
         X509_get_extended_key_usage(get()) == XKU_SSL_CLIENT;
}

bool Certificate::is_signed_by(const Key& key) const {
  const bool valid = X509_verify(get(), key.get()) == 1;
  ERR_clear_error();  // or this thread's next TLS call would report it
  return valid;
}

std::optional<std::string> canonical_host(std::string host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  in6_addr address{};
  for (const int family : {AF_INET, AF_INET6})
    if (::inet_pton(family, host.c_str(), &address) == 1) return io::ip_address_text(family, &address);
  host = text::lower_case(host);
  const std::string_view labels = std::string_view(host).substr(host.starts_with("*.") ? 2 : 0);
  if (labels.empty() || host.size() > 253 || labels.front() == '.' || labels.front() == '-' ||
      labels.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") != std::string_view::npos)
    return std::nullopt;
  // Such as 192.168.001.010, which OpenSSL reads as decimal and the resolver as octal. No name is all digits.
  if (labels.find_first_not_of("0123456789.") == std::string_view::npos) return std::nullopt;
  return host;
}

}  // namespace edgelog::enrol
