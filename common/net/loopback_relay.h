#pragma once
// Gives a library that opens its own sockets a connection that we have dialled. The library is told to use an HTTP
// proxy on loopback, and this relay copies its bytes, so TLS stays between the library and the server. In return we
// choose the address and the real proxy, and we see what the library keeps to itself: why a connection ended, and
// whether bytes still leave (docs/internals/decisions/mqtt.md). Loop thread only.
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "common/net/dialer.h"
#include "common/net/segment_size.h"

namespace edgelog::io {

// Of the bytes for the server on this connection, as TCP sees them.
struct Transfer {
  std::uint64_t delivered = 0;  // acknowledged by the other side
  std::uint64_t waiting = 0;    // written, and not acknowledged yet
};

class LoopbackRelay {
 public:
  // The proxy on 127.0.0.1 that the library must use, for one connection. The login keeps other local users out.
  struct Door {
    std::uint16_t port;
    std::string login;  // USER:PASSWORD
  };
  using Opened = std::function<void(Result<Door>)>;  // errors are the Dialer's

  // `segment_bytes`: as in DialOptions.
  LoopbackRelay(Loop& loop, Proxy proxy, std::size_t segment_bytes = 0)
      : loop_(loop), dialer_(loop, {.proxy = std::move(proxy), .segment_bytes = segment_bytes}) {}

  // Ends the present connection. Calls `opened` once, in a later turn, unless close() comes first.
  void dial(const Address& server, Opened opened, Duration address_timeout = DialOptions{}.address_timeout);
  // Passes on what the library has written, as far as that goes at once.
  void close();
  // The present connection will end with a reset, so that its undelivered bytes do not compete with the next one.
  void discard_unsent();

  // The connection ended by an orderly close from the other side, and not by a reset or by the library.
  bool closed_by_server() const;
  Transfer transfer() const;
  // Of the connection since the last dial(); once that is over, as they were at its end.
  PathSigns path_signs() const;
  // When the server last sent bytes on this connection; Instant{} if it has sent none.
  Instant heard_at() const;

 private:
  struct Pair;
  Loop& loop_;
  Dialer dialer_;
  std::shared_ptr<Dialer::Attempt> attempt_;
  std::shared_ptr<Pair> pair_;
  PathSigns signs_at_close_;
};

}  // namespace edgelog::io
