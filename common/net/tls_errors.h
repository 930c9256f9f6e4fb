#pragma once
// Explains a failed TLS connection: what is wrong with certificate, name or server, and what to do about it.
#include <string>
#include <string_view>

#include "common/net/tls_context.h"

namespace edgelog::io {

inline constexpr std::string_view server_without_tls =
    "the server does not speak TLS on this port, or a captive portal or firewall answers in its place: "
    "check the port, and whether this network needs a login";
inline constexpr std::string_view client_without_tls =
    "it does not speak TLS, which this port requires: turn TLS on in the client";

// OpenSSL's last error on this thread, or the system's.
std::string tls_error();
// For a client whose last call failed. Empty if neither the certificates nor the port are the cause.
std::string handshake_problem(const ssl_st* session, const std::string& host, const TlsOptions& options);
// For a server whose last call failed: what the client did wrong. Empty if that is not known.
std::string client_problem(const ssl_st* session, const TlsOptions& options);

}  // namespace edgelog::io
