#include "common/net/tls_check.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <array>
#include <ctime>
#include <utility>

namespace edgelog::io {
namespace {

template <auto free>
struct Free {
  template <class T>
  void operator()(T* object) const {
    free(object);
  }
};
using Names = std::unique_ptr<GENERAL_NAMES, Free<GENERAL_NAMES_free>>;

std::string date_of(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return "an unknown date";
  return fmt::format("{:04}-{:02}-{:02}", parts.tm_year + 1900, parts.tm_mon + 1, parts.tm_mday);
}

// The names that a certificate is for, as `a, b`.
std::string names_of(const X509* certificate) {
  const Names names(static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::string out;
  for (int i = 0; names && i < sk_GENERAL_NAME_num(names.get()) && i < 8; ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    std::string text;
    if (name->type == GEN_DNS) {
      text.assign(reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.dNSName)),
                  static_cast<std::size_t>(ASN1_STRING_length(name->d.dNSName)));
    } else if (name->type == GEN_IPADD) {
      std::array<char, INET6_ADDRSTRLEN> number{};
      const int family = ASN1_STRING_length(name->d.iPAddress) == 4 ? AF_INET : AF_INET6;
      text = ::inet_ntop(family, ASN1_STRING_get0_data(name->d.iPAddress), number.data(), number.size()) ? number.data()
                                                                                                         : "?";
    }
    if (!text.empty()) out += (out.empty() ? "" : ", ") + text;
  }
  return out.empty() ? "no host name" : out;
}

std::string certificate_trouble(long result, const X509* certificate, const std::string& host,
                                const TlsOptions& options) {
  const std::string ca = options.ca_file.empty() ? "a CA that this system trusts" : "the CA in " + options.ca_file;
  switch (result) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      if (X509_cmp_current_time(X509_get0_notAfter(certificate)) > 0)
        return "the certificate of the server's CA has expired: make a new CA, or check this machine's clock";
      return fmt::format("the server's certificate expired on {}: renew it, or check this machine's clock",
                         date_of(X509_get0_notAfter(certificate)));
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return fmt::format("the server's certificate is valid from {} on: check this machine's clock",
                         date_of(X509_get0_notBefore(certificate)));
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return fmt::format(
          "the server's certificate is for {}, not for {}: connect to a name that it has, or issue one "
          "for this name",
          names_of(certificate), host);
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return fmt::format("the server's certificate is not signed by {}: use the CA file that came with the server", ca);
    default: return fmt::format("the server's certificate is not accepted: {}", X509_verify_cert_error_string(result));
  }
}

}  // namespace

struct TlsCheck::State {
  std::string host;
  TlsOptions options;
  TlsSession session;
  std::string trouble;
  bool shaken = false, speaks_tls = false;

  Next failed(int result) {
    const int error = SSL_get_error(session.get(), result);
    if (error == SSL_ERROR_WANT_READ) return Next::read;
    if (error == SSL_ERROR_WANT_WRITE) return Next::write;
    const bool alert = ERR_GET_REASON(ERR_peek_last_error()) >= SSL_AD_REASON_OFFSET;  // what the server sent
    speaks_tls = shaken || alert;
    if (!speaks_tls)
      trouble = "the server does not speak TLS on this port: use its TLS port, or turn TLS off here";
    else if (options.certificate_file.empty())
      trouble = fmt::format("the server ended the TLS handshake ({}): it may want a client certificate", tls_error());
    else
      trouble = fmt::format("the server does not accept {} ({}): use a certificate that its CA signed",
                            options.certificate_file, tls_error());
    return Next::done;
  }
};

TlsCheck::TlsCheck(int socket, const std::string& host, const TlsOptions& options) : state_(std::make_unique<State>()) {
  State& s = *state_;
  s.host = host;
  s.options = options;
  auto session = begin_tls(socket, host, options, options.on ? TlsJudge::tell : TlsJudge::none);
  if (session)
    s.session = std::move(*session);
  else
    s.trouble = session.error().what;
}

TlsCheck::~TlsCheck() = default;

TlsCheck::Next TlsCheck::step() {
  State& s = *state_;
  if (!s.session) return Next::done;
  ERR_clear_error();
  if (!s.shaken) {
    if (const int result = SSL_connect(s.session.get()); result != 1) return s.failed(result);
    s.shaken = s.speaks_tls = true;
    if (!s.options.on) return Next::done;
    if (const long result = SSL_get_verify_result(s.session.get()); result != X509_V_OK) {
      s.trouble = certificate_trouble(result, SSL_get0_peer_certificate(s.session.get()), s.host, s.options);
      return Next::done;
    }
  }
  // With TLS 1.3 the server judges the client's certificate after the handshake: its alert comes as data.
  char byte = 0;
  const int result = SSL_read(s.session.get(), &byte, 1);
  return result > 0 ? Next::done : s.failed(result);
}

const std::string& TlsCheck::trouble() const { return state_->trouble; }
bool TlsCheck::server_speaks_tls() const { return state_->speaks_tls; }

}  // namespace edgelog::io
