#pragma once
// Accepts TCP connections and hands them out as streams. Loop thread only.
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "common/base/result.h"
#include "common/io/loop.h"
#include "common/net/stream.h"

namespace edgelog::io {

class Listener {
 public:
  // `peer`: the other side's address, without its port.
  using Accepted = std::function<void(std::unique_ptr<Stream> stream, const std::string& peer)>;

  Listener(Loop& loop, Accepted accepted);
  ~Listener();
  // Port 0: any, see port(). The error names the address and the system's reason.
  Status start(const std::string& host, std::uint16_t port);
  std::uint16_t port() const;
  void stop();  // the port is closed; what was accepted stays

 private:
  struct State;
  std::shared_ptr<State> state_;
};

// Lets this process open as many files and connections as its user may, and gives how many.
std::uint64_t raise_open_files_limit();

}  // namespace edgelog::io
