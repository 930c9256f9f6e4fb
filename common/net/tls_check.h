#pragma once
// A TLS handshake over a socket that the caller owns, made to find out why another one fails: says in a sentence what
// is wrong with certificate, name or server, and what to do about it. Never blocks. One thread.
#include <memory>
#include <string>

#include "common/net/tls_session.h"

namespace edgelog::io {

class TlsCheck {
 public:
  // `socket`: connected and non-blocking. Without options.on it only finds out whether the server speaks TLS.
  TlsCheck(int socket, const std::string& host, const TlsOptions& options);
  ~TlsCheck();
  TlsCheck(const TlsCheck&) = delete;
  TlsCheck& operator=(const TlsCheck&) = delete;

  enum class Next : unsigned char { read, write, done };
  // Goes on as far as the socket allows; wait until it can be read or written, then call this again.
  Next step();
  // After Next::done: what is wrong; empty: nothing.
  const std::string& trouble() const;
  // After Next::done: the server speaks TLS, whether or not the certificates are good.
  bool server_speaks_tls() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace edgelog::io
