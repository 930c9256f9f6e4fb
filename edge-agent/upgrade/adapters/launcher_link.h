#pragma once
// The agent's end of the socket to its launcher. It never blocks.
#include "common/io/descriptor.h"
#include "edge-agent/upgrade/protocol.h"

namespace edgelog::upgrade {

class LauncherLink {
 public:
  explicit LauncherLink(int socket) : socket_(socket) {}

  explicit operator bool() const { return static_cast<bool>(socket_); }
  void tell(const Vitals& vitals) const;
  // Also true if the launcher is gone.
  bool is_asked_to_stop() const;

 private:
  const io::OwnedDescriptor socket_;
};

}  // namespace edgelog::upgrade
