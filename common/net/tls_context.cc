#include "common/net/tls_context.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstring>
#include <span>

#include "common/base/assert.h"
#include "common/net/certificate.h"
#include "common/net/tls_errors.h"

namespace edgelog::io {
namespace {

constexpr std::array<unsigned char, 7> identity{'e', 'd', 'g', 'e', 'l', 'o', 'g'};
constexpr std::array<unsigned char, 2> aes_128_gcm_sha256{0x13, 0x01};  // RFC 8446, B.4
constexpr int key_index = 0;                                            // of a context's data
constexpr int name_index = 0;                                           // of a session's data

// The shared key in the shape of an earlier session, as TLS 1.3 has it. The caller owns it.
SSL_SESSION* session_of(SSL* ssl) {
  const auto& shared = *static_cast<const SharedKey*>(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), key_index));
  SSL_SESSION* const session = SSL_SESSION_new();
  const bool made =
      session != nullptr &&
      SSL_SESSION_set1_master_key(session, reinterpret_cast<const unsigned char*>(shared.data()), shared.size()) == 1 &&
      SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, aes_128_gcm_sha256.data())) == 1 &&
      SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1;
  ASSERT(made);
  return session;
}

int offer_key(SSL* ssl, const EVP_MD* /*digest*/, const unsigned char** id, std::size_t* id_bytes,
              SSL_SESSION** session) {
  *id = identity.data();
  *id_bytes = identity.size();
  *session = session_of(ssl);
  return 1;
}

// Without a session the handshake fails, as there is no certificate either.
int find_key(SSL* ssl, const unsigned char* id, std::size_t id_bytes, SSL_SESSION** session) {
  const std::span given(id, id_bytes);
  *session = std::equal(given.begin(), given.end(), identity.begin(), identity.end()) ? session_of(ssl) : nullptr;
  return 1;
}

std::unique_ptr<SSL_CTX, FreeTls> new_context(int version_min) {
  std::unique_ptr<SSL_CTX, FreeTls> context(SSL_CTX_new(TLS_method()));
  ASSERT(context && SSL_CTX_set_min_proto_version(context.get(), version_min) == 1);
  SSL_CTX_set_num_tickets(context.get(), 0);
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_mode(context.get(),
                   SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_default_passwd_cb(context.get(), [](char*, int, int, void*) { return 0; });  // never ask the terminal
  return context;
}

// Into the default buffer of 16 KiB. A larger one is slower: OpenSSL moves all that is left in it after each record.
void read_ahead(SSL_CTX* context) { SSL_CTX_set_read_ahead(context, 1); }

std::vector<std::int64_t> file_versions(const TlsOptions& options) {
  std::vector<std::int64_t> versions;
  for (const std::string* path : {&options.ca_file, &options.certificate_file, &options.key_file}) {
    struct stat file{};
    if (::stat(path->c_str(), &file) != 0) file = {};
    versions.insert(versions.end(),
                    {static_cast<std::int64_t>(file.st_ino), file.st_size, file.st_ctim.tv_sec, file.st_ctim.tv_nsec});
  }
  return versions;
}

bool is_number(const std::string& host) {
  std::array<unsigned char, sizeof(in6_addr)> address{};
  return ::inet_pton(AF_INET, host.c_str(), address.data()) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), address.data()) == 1;
}

std::string load_files(SSL_CTX* context, const TlsOptions& options, TlsSide side) {
  if (options.certificate_file.empty() != options.key_file.empty())
    return "certificate_file and key_file: expected both or none";
  const auto unreadable = [](const std::string& what, const std::string& file, const std::string& expected) {
    // Of a file that cannot be opened, only the first error has the cause; the last one says "system lib".
    const unsigned long first = ERR_peek_error();
    const std::string cause = ERR_SYSTEM_ERROR(first) ? std::strerror(ERR_GET_REASON(first)) : tls_error();
    return fmt::format("{} {}: {}; expected {} in PEM format", what, file, cause, expected);
  };
  ERR_clear_error();
  if (options.ca_file.empty() ? side == TlsSide::client && SSL_CTX_set_default_verify_paths(context) != 1
                              : SSL_CTX_load_verify_locations(context, options.ca_file.c_str(), nullptr) != 1)
    return unreadable("ca_file", options.ca_file, "certificates");
  if (options.certificate_file.empty()) return {};
  if (SSL_CTX_use_certificate_chain_file(context, options.certificate_file.c_str()) != 1)
    return unreadable("certificate_file", options.certificate_file, "a certificate");
  if (SSL_CTX_use_PrivateKey_file(context, options.key_file.c_str(), SSL_FILETYPE_PEM) != 1 &&
      ERR_GET_REASON(ERR_peek_last_error()) != X509_R_KEY_VALUES_MISMATCH)
    return unreadable("key_file", options.key_file, "a private key");
  if (SSL_CTX_check_private_key(context) == 1) return {};
  return fmt::format("key_file {} does not belong to certificate_file {}", options.key_file, options.certificate_file);
}

// OpenSSL completes a lone certificate's chain from the CA file, with the root, which the server has and yet parses.
void leave_root_out_of_chain(SSL_CTX* context) {
  STACK_OF(X509)* given = nullptr;
  if (SSL_CTX_get0_certificate(context) == nullptr) return;
  if (SSL_CTX_get0_chain_certs(context, &given) != 1 || sk_X509_num(given) > 0) return;
  SSL_CTX_build_cert_chain(context, SSL_BUILD_CHAIN_FLAG_NO_ROOT | SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR);
  ERR_clear_error();
}

// Certificates that are made by hand often have an address as their common name. Paho accepts that, so uplinks must.
int accept_address_as_name(int verified, X509_STORE_CTX* check) {
  if (verified == 1 || X509_STORE_CTX_get_error(check) != X509_V_ERR_IP_ADDRESS_MISMATCH) return verified;
  const auto* const session =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const auto& name = *static_cast<const std::string*>(SSL_get_ex_data(session, name_index));
  if (X509_check_host(X509_STORE_CTX_get0_cert(check), name.data(), name.size(), 0, nullptr) != 1) return 0;
  X509_STORE_CTX_set_error(check, X509_V_OK);
  return 1;
}

bool expect_host(SSL* session, std::string host) {
  if (is_number(host)) return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), host.c_str()) == 1;
  // What the macro SSL_set_tlsext_host_name() does, without its cast.
  return SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data()) == 1 &&
         SSL_set1_host(session, host.c_str()) == 1;
}

}  // namespace

void FreeTls::operator()(ssl_st* session) const { SSL_free(session); }
void FreeTls::operator()(ssl_ctx_st* context) const { SSL_CTX_free(context); }

TlsContext::TlsContext(const SharedKey& key)
    : key_(std::make_unique<SharedKey>(key)), context_(new_context(TLS1_3_VERSION)) {
  SSL_CTX* const context = context_.get();
  ASSERT(SSL_CTX_set_ex_data(context, key_index, key_.get()) == 1);
  ASSERT(SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1);
  SSL_CTX_set_psk_use_session_callback(context, offer_key);
  SSL_CTX_set_psk_find_session_callback(context, find_key);
  read_ahead(context);
}

TlsContext::TlsContext(Trust trust)
    : trust_(std::make_unique<Trust>(std::move(trust))), context_(new_context(TLS1_3_VERSION)) {
  const auto verify = [](X509_STORE_CTX* chain, void* trusts) {
    if ((*static_cast<const Trust*>(trusts))(chain)) return 1;
    X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_UNTRUSTED);
    return 0;
  };
  SSL_CTX_set_cert_verify_callback(context_.get(), verify, trust_.get());
  // Enrolment names its protocol (RFC 7301), so that one port can serve both it and MQTT: see docs/install/links.md.
  constexpr std::array<unsigned char, 9> http{8, 'h', 't', 't', 'p', '/', '1', '.', '1'};
  ASSERT(SSL_CTX_set_alpn_protos(context_.get(), http.data(), http.size()) == 0);
}

const std::string& TlsContext::reload() {
  if (!uses_files()) return problem_;
  auto versions = file_versions(options_);
  if (versions == versions_ && problem_.empty()) return problem_;
  versions_ = std::move(versions);
  auto fresh = new_context(TLS1_2_VERSION);
  if (options_.on) problem_ = load_files(fresh.get(), options_, side_);
  if (!problem_.empty()) return problem_;
  if (side_ == TlsSide::client) leave_root_out_of_chain(fresh.get());
  if (options_.read_ahead) read_ahead(fresh.get());
  context_ = std::move(fresh);
  ++loads_;
  return problem_;
}

TlsContext::Validity TlsContext::validity() const {
  const X509* const certificate = context_ ? SSL_CTX_get0_certificate(context_.get()) : nullptr;
  if (certificate == nullptr) return {};
  return {wall_time_of(X509_get0_notBefore(certificate)), wall_time_of(X509_get0_notAfter(certificate))};
}

Result<TlsSession> TlsContext::begin(int socket, TlsSide side, const std::string& host) {
  reload();
  if (!context_) return Error{Code::invalid, problem_};
  TlsSession session(SSL_new(context_.get()));
  ASSERT(session && SSL_set_fd(session.get(), socket) == 1);
  // A client with a shared key trusts no CA, so it refuses a server that shows a certificate instead of the key.
  if (side == TlsSide::client || !options_.ca_file.empty())
    SSL_set_verify(session.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  if (side == TlsSide::server) {
    SSL_set_accept_state(session.get());
    return session;
  }
  SSL_set_connect_state(session.get());
  if (is_number(options_.server_name)) {
    ASSERT(SSL_set_ex_data(session.get(), name_index, const_cast<std::string*>(&options_.server_name)) == 1);
    SSL_set_verify(session.get(), SSL_get_verify_mode(session.get()), accept_address_as_name);
  }
  if (uses_files() && !expect_host(session.get(), name_for(host)))
    return Error{Code::invalid, "not a valid host name for TLS: " + host};
  return session;
}

std::string TlsContext::explain(const ssl_st* session, const std::string& host) const {
  if (uses_files() && side_ == TlsSide::client)
    if (auto problem = handshake_problem(session, name_for(host), options_); !problem.empty()) return problem;
  if (uses_files() && side_ == TlsSide::server)
    if (auto problem = client_problem(session, options_); !problem.empty()) return problem;
  const unsigned long error = ERR_peek_last_error();
  const bool closed =
      error == 0 || ERR_SYSTEM_ERROR(error) || ERR_GET_REASON(error) == SSL_R_UNEXPECTED_EOF_WHILE_READING;
  return closed ? "" : tls_error();
}

std::shared_ptr<TlsContext> make_tls(const TlsOptions& options, TlsSide side) {
  return options.on ? std::make_shared<TlsContext>(options, side) : nullptr;
}

std::string check_tls_files(const TlsOptions& options, TlsSide side) {
  return options.on ? TlsContext(options, side).reload() : "";
}

}  // namespace edgelog::io
