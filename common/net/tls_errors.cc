#include "common/net/tls_errors.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cstring>

#include "common/net/certificate.h"
#include "common/text/iso8601.h"

namespace edgelog::io {
namespace {

std::string date_of(const ASN1_TIME* time) {
  return ASN1_TIME_check(time) == 1 ? text::format_iso8601(wall_time_of(time)).substr(0, 10) : "an unknown date";
}

// The names that a certificate is for, as `a, b`.
std::string names_of(const X509* certificate) {
  std::vector<std::string> hosts = hosts_of(certificate);
  if (hosts.size() > 8) hosts.resize(8);
  return hosts.empty() ? "no host name" : fmt::format("{}", fmt::join(hosts, ", "));
}

std::string certificate_problem(long result, const X509* certificate, const std::string& host,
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

std::string tls_error() {
  const unsigned long code = ERR_peek_last_error();
  if (ERR_SYSTEM_ERROR(code)) return std::strerror(ERR_GET_REASON(code));
  const char* const text = ERR_reason_error_string(code);
  return text ? text : "no reason given";
}

std::string handshake_problem(const ssl_st* session, const std::string& host, const TlsOptions& options) {
  const X509* const certificate = sk_X509_value(SSL_get_peer_cert_chain(session), 0);
  if (const long result = SSL_get_verify_result(session); certificate != nullptr && result != X509_V_OK)
    return certificate_problem(result, certificate, host, options);
  const int alert = ERR_GET_REASON(ERR_peek_last_error()) - SSL_AD_REASON_OFFSET;
  if (alert < 0 || alert > UINT8_MAX) return certificate != nullptr ? "" : std::string(server_without_tls);
  if (options.certificate_file.empty())
    return fmt::format("the server ended the TLS handshake ({}): it may want a client certificate", tls_error());
  const char* const remedy = alert == SSL_AD_CERTIFICATE_REVOKED
                                 ? "it is revoked: get a new one, for a site with `edgelog agent invite`"
                             : alert == SSL_AD_CERTIFICATE_EXPIRED ? "it has expired: renew it"
                                                                   : "use a certificate that its CA signed";
  return fmt::format("the server does not accept {} ({}): {}", options.certificate_file, tls_error(), remedy);
}

std::string client_problem(const ssl_st* session, const TlsOptions& options) {
  if (const long result = SSL_get_verify_result(session); result != X509_V_OK)
    return fmt::format("its certificate is not accepted ({}): give it a valid one from the CA in {}",
                       X509_verify_cert_error_string(result), options.ca_file);
  switch (ERR_GET_REASON(ERR_peek_last_error())) {
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
    case SSL_R_HTTP_REQUEST: return std::string(client_without_tls);
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return fmt::format("it has no certificate: give it one from the CA in {}", options.ca_file);
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      return fmt::format(
          "it does not accept {} ({}): check the client's CA file, and the certificate's names and dates",
          options.certificate_file, tls_error());
    default: return {};
  }
}

}  // namespace edgelog::io
