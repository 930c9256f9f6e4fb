#pragma once
// Opens TCP connections, with or without TLS. Tries all IPv4 and IPv6 addresses of a name in turn. Loop thread only.
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "common/io/loop.h"
#include "common/net/proxy.h"
#include "common/net/stream.h"
#include "common/net/tls_context.h"
#include "common/port/links.h"

namespace edgelog::io {

struct DialOptions {
  std::shared_ptr<TlsContext> tls = {};  // null: plain TCP
  Duration address_timeout = seconds(3);
  bool caller_times_out = false;  // then a name's only address has no timeout
  // Replaces the system's resolver; returns numeric addresses.
  std::function<std::vector<Address>(const Address&)> resolve = {};
  Proxy proxy = {};               // for the hosts that it serves; it resolves their names
  std::size_t segment_bytes = 0;  // TCP's largest, in both directions; 0: the system's
};

class Dialer {
 public:
  struct Attempt;
  // A network error begins with "resolve: " or "connect: ", and one at the proxy with Proxy::name().
  using Done = std::function<void(Result<std::unique_ptr<Stream>>)>;

  Dialer(Loop& loop, DialOptions options) : loop_(loop), options_(std::move(options)) {}
  // Calls `done` once, in a later turn. Dropping the result cancels the attempt; it must not outlive the dialer.
  [[nodiscard]] std::shared_ptr<Attempt> dial(const Address& name, Done done);
  void set_address_timeout(Duration timeout) { options_.address_timeout = timeout; }

 private:
  Loop& loop_;
  DialOptions options_;
  std::map<Address, std::size_t> failures_;  // by name: addresses tried since the last success
};

// Whether an error of the Dialer says that the server or the proxy was silent, which a longer timeout might mend.
bool is_dial_timeout(const std::string& error);

}  // namespace edgelog::io
