#pragma once
// What TLS connections are opened with: certificates from files, a key that both sides share, or a function that judges
// the server's chain. Changed files are reloaded before the next connection; while they are invalid, the old ones stay
// in use. One thread.
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"

struct ssl_st;
struct ssl_ctx_st;
struct x509_store_ctx_st;

namespace edgelog::io {

// Files in PEM format. A client requires a certificate with the host's name, signed by `ca_file` (empty: the system's
// CAs). A server requires client certificates only if it has a `ca_file`.
struct TlsOptions {
  bool on = false;
  std::string ca_file;
  std::string certificate_file, key_file;  // our own; a client may have none
  std::string server_name = {};            // if set, a client expects this name instead of the host's
  bool read_ahead = false;  // fewer system calls; only for a Stream, which knows that OpenSSL may hold bytes back
};

using SharedKey = std::array<std::byte, 32>;
enum class TlsSide : unsigned char { client, server };

struct FreeTls {
  void operator()(ssl_st* session) const;
  void operator()(ssl_ctx_st* context) const;
};
using TlsSession = std::unique_ptr<ssl_st, FreeTls>;

class TlsContext {
 public:
  // TLS 1.2 or later. Without `options.on`, a client trusts no CA.
  TlsContext(TlsOptions options, TlsSide side) : options_(std::move(options)), side_(side) {}
  // TLS 1.3 without certificates, for both sides. A key that leaks later does not reveal recorded traffic.
  explicit TlsContext(const SharedKey& key);
  // TLS 1.3 for a client that judges the server's chain itself. Nothing else is checked, not even dates and host name.
  using Trust = std::function<bool(x509_store_ctx_st* chain)>;
  explicit TlsContext(Trust trust);

  // Loads the files if they have changed. Returns what is wrong with them, or nothing.
  const std::string& reload();
  struct Validity {
    WallMillis from, until;
    bool operator==(const Validity&) const = default;
  };
  // Of our own certificate, as it is in use; zero without one.
  Validity validity() const;
  // How often valid files were loaded.
  std::uint64_t loads() const { return loads_; }
  // `socket` stays the caller's. `host`: the name that a client expects. Fails if the files have never been valid.
  Result<TlsSession> begin(int socket, TlsSide side, const std::string& host);
  // Why the last call on `session` failed; empty if the peer only closed the connection.
  std::string explain(const ssl_st* session, const std::string& host) const;

 private:
  bool uses_files() const { return !key_ && !trust_; }
  std::string name_for(const std::string& host) const {
    return options_.server_name.empty() ? host : options_.server_name;
  }

  TlsOptions options_;
  TlsSide side_ = TlsSide::client;
  std::unique_ptr<SharedKey> key_;
  std::unique_ptr<Trust> trust_;
  std::unique_ptr<ssl_ctx_st, FreeTls> context_;
  std::vector<std::int64_t> versions_;  // of the files, when they were last read
  std::string problem_;
  std::uint64_t loads_ = 0;
};

// Null unless `options.on`.
std::shared_ptr<TlsContext> make_tls(const TlsOptions& options, TlsSide side = TlsSide::client);
// What is wrong with the files, or nothing.
std::string check_tls_files(const TlsOptions& options, TlsSide side = TlsSide::client);

}  // namespace edgelog::io
