#pragma once
// Finds out why a connection to a server fails, where the library that tried says no more than "failure": resolves,
// connects and, with TLS, shakes hands itself, and gives the system's or OpenSSL's reason. Loop thread only.
#include <functional>
#include <memory>
#include <string>

#include "common/io/loop.h"
#include "common/mqtt/io/mqtt_options.h"

namespace edgelog::io {

class ConnectProbe {
 public:
  explicit ConnectProbe(Loop& loop);
  ~ConnectProbe();  // ends a search; `done` is not called
  // Calls `done` once, later, with a sentence; empty: this time it worked. A search that is under way ends unheard.
  void start(const MqttOptions& to, std::function<void(const std::string& why)> done);
  void cancel();

 private:
  struct Search;
  Loop& loop_;
  std::shared_ptr<Search> search_;
};

}  // namespace edgelog::io
