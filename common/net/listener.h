#pragma once
// Accepts TCP connections, with or without TLS, and hands them out as streams. Loop thread only.
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/io/loop.h"
#include "common/net/stream.h"
#include "common/net/tls_context.h"

namespace edgelog::io {

class Listener {
 public:
  struct Hosts {
    std::string peer, local;  // numeric, without ports
  };
  using Accepted = std::function<void(std::unique_ptr<Stream> stream, const Hosts& hosts)>;

  Listener(Loop& loop, Accepted accepted, std::shared_ptr<TlsContext> tls = {})
      : loop_(loop), accepted_(std::move(accepted)), tls_(std::move(tls)) {}
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  // Listens on all addresses of `host` that this machine has; "::" includes IPv4.
  // Port 0: any, see port(). The error names the address and the system's reason.
  Status start(const std::string& host, std::uint16_t port);
  std::uint16_t port() const { return port_; }
  void stop() { ports_.clear(); }  // the port is closed; what was accepted stays

 private:
  struct Port;
  Loop& loop_;
  const Accepted accepted_;
  const std::shared_ptr<TlsContext> tls_;
  std::vector<std::shared_ptr<Port>> ports_;
  std::uint16_t port_ = 0;
};

}  // namespace edgelog::io
