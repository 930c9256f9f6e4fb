#pragma once
// The connections of a server that have not logged in yet, and which of them must make room for a new one.
#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "common/base/time.h"
#include "common/port/clients.h"

namespace edgelog::io {

// What a connection may cost before it is admitted.
struct StrangerLimits {
  std::size_t connections_max = 512, connections_per_host_max = 64;  // beyond them the oldest is closed
  std::size_t frame_bytes_max = 16 << 10;
  std::size_t requests_max = 8;    // one at a time
  Duration timeout = seconds(10);  // TLS handshake included
};

class Strangers {
 public:
  explicit Strangers(const StrangerLimits& limits) : limits_(limits) {}

  void add(ConnectionId connection, const std::string& host, Instant now);
  void remove(ConnectionId connection);
  // Who must go before one more from `host` is added. `server_full`: somebody must, if there is anybody.
  std::optional<ConnectionId> to_evict(const std::string& host, bool server_full) const;
  std::optional<ConnectionId> overdue(Instant now) const;
  Instant deadline() const { return all_.empty() ? never : all_.begin()->second.until; }

 private:
  struct Stranger {
    std::string host;
    Instant until;
  };
  StrangerLimits limits_;
  std::map<ConnectionId, Stranger> all_;  // the oldest first
  std::map<std::string, std::size_t> per_host_;
};

}  // namespace edgelog::io
