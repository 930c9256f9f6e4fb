#pragma once
// TLS 1.3 between two sides that share a secret key, without certificates. Each connection still agrees on a key of its
// own, so that who learns the shared one later cannot read what was recorded. Outlives its sessions.
#include <array>
#include <cstddef>
#include <memory>

#include "common/net/tls_session.h"

struct ssl_ctx_st;

namespace edgelog::io {

class SharedKey {
 public:
  using Key = std::array<std::byte, 32>;
  enum class Side : unsigned char { connects, accepts };

  explicit SharedKey(const Key& key);
  SharedKey(const SharedKey&) = delete;
  SharedKey& operator=(const SharedKey&) = delete;
  // `socket`: connected and non-blocking; it stays the caller's. The handshake happens within the first reads and
  // writes.
  TlsSession begin(int socket, Side side) const;
  const Key& key() const { return key_; }

 private:
  struct End {
    void operator()(ssl_ctx_st* context) const;
  };
  const Key key_;
  std::unique_ptr<ssl_ctx_st, End> context_;
};

}  // namespace edgelog::io
