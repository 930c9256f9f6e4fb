#include "common/net/tls_session.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <array>
#include <cstring>

namespace edgelog::io {
namespace {

struct FreeContext {
  void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
};
using Context = std::unique_ptr<SSL_CTX, FreeContext>;

bool is_number(const std::string& host) {
  std::array<unsigned char, sizeof(in6_addr)> address{};
  return ::inet_pton(AF_INET, host.c_str(), address.data()) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), address.data()) == 1;
}

std::string load_files(SSL_CTX* context, const TlsOptions& options) {
  const auto unreadable = [](const std::string& what, const std::string& file, const std::string& expected) {
    return fmt::format("{} {}: {}; expected {} in PEM format", what, file, tls_error(), expected);
  };
  ERR_clear_error();
  if (options.ca_file.empty() ? SSL_CTX_set_default_verify_paths(context) != 1
                              : SSL_CTX_load_verify_locations(context, options.ca_file.c_str(), nullptr) != 1)
    return unreadable("ca_file", options.ca_file, "certificates");
  if (options.certificate_file.empty()) return {};
  if (SSL_CTX_use_certificate_chain_file(context, options.certificate_file.c_str()) != 1)
    return unreadable("certificate_file", options.certificate_file, "a certificate");
  if (SSL_CTX_use_PrivateKey_file(context, options.key_file.c_str(), SSL_FILETYPE_PEM) != 1) {
    if (ERR_GET_REASON(ERR_peek_last_error()) == X509_R_KEY_VALUES_MISMATCH)
      return fmt::format("key_file {} does not belong to certificate_file {}", options.key_file,
                         options.certificate_file);
    return unreadable("key_file", options.key_file, "a private key");
  }
  return {};
}

}  // namespace

void TlsSessionEnd::operator()(ssl_st* session) const { SSL_free(session); }

std::string tls_error() {
  const unsigned long code = ERR_peek_last_error();
  if (ERR_SYSTEM_ERROR(code)) return std::strerror(ERR_GET_REASON(code));
  const char* const text = ERR_reason_error_string(code);
  return text ? text : "no reason given";
}

Result<TlsSession> begin_tls(int socket, const std::string& host, const TlsOptions& options, TlsJudge judge) {
  const Context context(SSL_CTX_new(TLS_client_method()));
  if (judge != TlsJudge::none)
    if (auto trouble = load_files(context.get(), options); !trouble.empty()) return Error{Code::invalid, trouble};
  TlsSession session(SSL_new(context.get()));  // keeps the context
  SSL_set_fd(session.get(), socket);
  SSL_set_connect_state(session.get());
  SSL_set_mode(session.get(), SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_set_verify(session.get(), judge == TlsJudge::refuse ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  if (is_number(host)) {
    if (judge != TlsJudge::none) X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session.get()), host.c_str());
  } else {
    // What the macro SSL_set_tlsext_host_name() does, without its cast.
    std::string name = host;
    SSL_ctrl(session.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
    if (judge != TlsJudge::none) SSL_set1_host(session.get(), host.c_str());
  }
  return session;
}

std::string check_tls_files(const TlsOptions& options) {
  if (!options.on) return {};
  if (options.certificate_file.empty() != options.key_file.empty())
    return "certificate_file and key_file: expected both or none";
  const Context context(SSL_CTX_new(TLS_client_method()));
  return load_files(context.get(), options);
}

}  // namespace edgelog::io
