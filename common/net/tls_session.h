#pragma once
// The client's side of TLS over a connected socket: CA, certificate, key and the server's name are set up here, and the
// rest is OpenSSL's.
#include <memory>
#include <string>

#include "common/base/result.h"
#include "common/mqtt/io/mqtt_options.h"

struct ssl_st;

namespace edgelog::io {

struct TlsSessionEnd {
  void operator()(ssl_st* session) const;
};
using TlsSession = std::unique_ptr<ssl_st, TlsSessionEnd>;

enum class TlsJudge : unsigned char {
  refuse,  // a certificate that is not good ends the handshake
  tell,    // the handshake goes on, so that the certificate can be described
  none,    // no certificate is looked at
};

// `socket`: connected and non-blocking; it stays the caller's. The error is a sentence about a file.
Result<TlsSession> begin_tls(int socket, const std::string& host, const TlsOptions& options, TlsJudge judge);
// Whether the files can be used: a sentence, or nothing.
std::string check_tls_files(const TlsOptions& options);
// OpenSSL's last error on this thread, or the system's.
std::string tls_error();

}  // namespace edgelog::io
