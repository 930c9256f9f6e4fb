#include "enrol/adapters/authority.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "common/enrol/succession.h"
#include "common/text/base64.h"
#include "common/text/strings.h"

namespace edgelog::enrol {
namespace {

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

constexpr const char* time_without_end = "99991231235959Z";  // RFC 5280, 4.1.2.5

Owned<ASN1_TIME> asn1_time(std::optional<WallMillis> at) {
  constexpr std::int64_t day_ms = 86'400'000;
  Owned<ASN1_TIME> time(ASN1_TIME_new(), ASN1_TIME_free);
  if (at)
    ASSERT(ASN1_TIME_adj(time.get(), 0, static_cast<int>(at->value() / day_ms), at->value() % day_ms / 1000) !=
           nullptr);
  else
    ASSERT(ASN1_TIME_set_string(time.get(), time_without_end) == 1);
  return time;
}

// Null unless it is hexadecimal.
Owned<ASN1_INTEGER> asn1_serial(const std::string& serial) {
  BIGNUM* number = nullptr;
  BN_hex2bn(&number, serial.c_str());
  const Owned<BIGNUM> owned(number, BN_free);
  return {number != nullptr ? BN_to_ASN1_INTEGER(number, nullptr) : nullptr, ASN1_INTEGER_free};
}

void set_dates(X509* certificate, std::optional<WallMillis> expires) {
  ASSERT(X509_set1_notBefore(certificate, asn1_time(WallMillis{0}).get()) == 1);
  ASSERT(X509_set1_notAfter(certificate, asn1_time(expires).get()) == 1);
}

void add_extension(X509* certificate, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const Owned<X509_EXTENSION> extension(X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()),
                                        X509_EXTENSION_free);
  ASSERT(extension && X509_add_ext(certificate, extension.get(), -1) == 1);
}

Certificate unsigned_certificate(const Subject& subject) {
  Certificate made(X509_new());
  X509* const draft = made.get();
  const auto serial = asn1_serial(subject.serial.empty() ? "02" + text::hex(random_bytes(16)) : subject.serial);
  ASSERT(X509_set_version(draft, X509_VERSION_3) == 1 && serial && X509_set_serialNumber(draft, serial.get()) == 1);
  ASSERT(X509_NAME_add_entry_by_NID(X509_get_subject_name(draft), NID_commonName, MBSTRING_UTF8,
                                    reinterpret_cast<const unsigned char*>(subject.name.c_str()), -1, -1, 0) == 1);
  ASSERT(X509_set_pubkey(draft, subject.key.get()) == 1);
  set_dates(draft, subject.expires);
  add_extension(draft, draft, NID_subject_key_identifier, "hash");
  return made;
}

void sign(X509* certificate, const X509* issuer, const Key& key) {
  ASSERT(X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1);
  ASSERT(X509_sign(certificate, key.get(), EVP_sha256()) > 0);
}

std::string alternative_names(const std::vector<std::string>& hosts) {
  std::string names;
  for (const std::string& host : hosts) {
    const Owned<ASN1_OCTET_STRING> address(a2i_IPADDRESS(host.c_str()), ASN1_OCTET_STRING_free);
    names += fmt::format("{}{}:{}", names.empty() ? "" : ",", address ? "IP" : "DNS", host);
  }
  return names;
}

Certificate unsigned_ca_certificate(const Subject& subject) {
  Certificate made = unsigned_certificate(subject);
  add_extension(made.get(), made.get(), NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
  add_extension(made.get(), made.get(), NID_key_usage, "critical,keyCertSign,cRLSign");
  return made;
}

Certificate root_certificate(const Subject& subject) {
  Certificate made = unsigned_ca_certificate(subject);
  sign(made.get(), made.get(), subject.key);
  return made;
}

}  // namespace

Authority Authority::create() {
  const Key key = Key::generate();
  return {key, root_certificate({"edgelog CA", key})};
}

Authority Authority::successor() const {
  const Subject subject{fmt::format("edgelog CA {}", former_keys().size() + 2), Key::generate()};
  const Certificate link = unsigned_ca_certificate(subject);
  sign(link.get(), certificate_.get(), key_);
  Authority next(subject.key, root_certificate(subject));
  next.links_ = links_.empty() ? std::vector{certificate_} : links_;
  next.links_.insert(next.links_.begin(), link);
  ASSERT(next.succeeds(*this));
  return next;
}

bool Authority::succeeds(const Authority& former) const { return descends_from(links_, former.key_.fingerprint()); }

std::vector<Key> Authority::former_keys() const {
  std::vector<Key> keys;
  for (std::size_t i = 1; i < links_.size(); ++i) keys.push_back(links_[i].key());
  return keys;
}

std::string Authority::chain_pem() const {
  std::string pem = certificate_.pem();
  for (const Certificate& link : links_) pem += link.pem();
  return pem;
}

std::string Authority::id() const { return text::hex(key_.fingerprint()); }

Result<Authority> Authority::from_pem(const std::string& key, const std::string& certificate) {
  auto read_key = Key::from_private_pem(key);
  const std::vector<Certificate> chain = certificates_in(key);
  auto read_certificate = Certificate::from_pem(chain.empty() ? certificate : key);
  if (!read_key || !read_certificate || !read_certificate->is_signed_by(*read_key))
    return Error{Code::invalid, "expected ca.key and ca.pem of one CA, in PEM format and without a passphrase"};
  Authority authority(std::move(*read_key), std::move(*read_certificate));
  if (!chain.empty()) authority.links_.assign(chain.begin() + 1, chain.end());
  return authority;
}

Authority Authority::with_unlimited_dates() const {
  const Certificate copy(X509_dup(certificate_.get()));
  set_dates(copy.get(), std::nullopt);
  sign(copy.get(), certificate_.get(), key_);
  return {key_, copy};
}

Certificate Authority::issue(const Subject& subject) const {
  Certificate made = unsigned_certificate(subject);
  X509* const issuer = certificate_.get();
  add_extension(made.get(), issuer, NID_authority_key_identifier, "keyid,issuer");
  add_extension(made.get(), issuer, NID_ext_key_usage, subject.hosts.empty() ? "clientAuth" : "serverAuth");
  if (!subject.hosts.empty()) add_extension(made.get(), issuer, NID_subject_alt_name, alternative_names(subject.hosts));
  sign(made.get(), issuer, key_);
  return made;
}

std::string Authority::revocation_list(const std::set<std::string>& serials) const {
  const Owned<X509_CRL> list(X509_CRL_new(), X509_CRL_free);
  const auto epoch = asn1_time(WallMillis{0});
  ASSERT(X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(certificate_.get())) == 1);
  ASSERT(X509_CRL_set1_lastUpdate(list.get(), epoch.get()) == 1);
  ASSERT(X509_CRL_set1_nextUpdate(list.get(), asn1_time(std::nullopt).get()) == 1);
  for (const std::string& serial : serials) {
    const auto number = asn1_serial(serial);
    if (!number) continue;  // no certificate has it
    X509_REVOKED* const entry = X509_REVOKED_new();
    ASSERT(X509_REVOKED_set_serialNumber(entry, number.get()) == 1);
    ASSERT(X509_REVOKED_set_revocationDate(entry, epoch.get()) == 1 && X509_CRL_add0_revoked(list.get(), entry) == 1);
  }
  ASSERT(X509_CRL_sort(list.get()) == 1 && X509_CRL_sign(list.get(), key_.get(), EVP_sha256()) > 0);
  const Owned<BIO> output(BIO_new(BIO_s_mem()), BIO_vfree);
  ASSERT(PEM_write_bio_X509_CRL(output.get(), list.get()) == 1);
  std::string pem(BIO_ctrl_pending(output.get()), '\0');
  BIO_read(output.get(), pem.data(), static_cast<int>(pem.size()));
  return pem;
}

bool Authority::revokes_exactly(const std::string& pem, const std::set<std::string>& serials) const {
  const Owned<BIO> input(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_vfree);
  const Owned<X509_CRL> list(PEM_read_bio_X509_CRL(input.get(), nullptr, nullptr, nullptr), X509_CRL_free);
  const bool is_ours = list && X509_CRL_verify(list.get(), key_.get()) == 1;
  ERR_clear_error();
  if (!is_ours) return false;
  int found = 0;
  for (const std::string& serial : serials) {
    const auto number = asn1_serial(serial);
    if (!number) continue;
    if (X509_CRL_get0_by_serial(list.get(), nullptr, number.get()) != 1) return false;
    ++found;
  }
  return found == std::max(0, sk_X509_REVOKED_num(X509_CRL_get_REVOKED(list.get())));
}

// What mosquitto_passwd writes: PBKDF2 with SHA-512. Few iterations suffice, since the passwords are random.
std::string password_line(std::string_view user, std::string_view password) {
  constexpr int iterations = 101;
  const std::string salt = sha256(fmt::format("salt of {}:{}", user, password)).substr(0, 12);
  std::string hash(64, '\0');
  ASSERT(PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()),
                           reinterpret_cast<const unsigned char*>(salt.data()), static_cast<int>(salt.size()),
                           iterations, EVP_sha512(), static_cast<int>(hash.size()),
                           reinterpret_cast<unsigned char*>(hash.data())) == 1);
  return fmt::format("{}:$7${}${}${}\n", user, iterations, text::base64(as_bytes(salt)), text::base64(as_bytes(hash)));
}

}  // namespace edgelog::enrol
