#include "edge-agent/upgrade/adapters/launcher_link.h"

#include <sys/socket.h>

#include <array>

namespace edgelog::upgrade {

void LauncherLink::tell(const Vitals& vitals) const {
  const std::string message = encode(vitals);
  ::send(socket_.get(), message.data(), message.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
}

bool LauncherLink::is_asked_to_stop() const {
  std::array<char, message_bytes_max> message{};
  const ssize_t size = ::recv(socket_.get(), message.data(), message.size(), MSG_DONTWAIT);
  return size == 0 || (size > 0 && std::string_view(message.data(), static_cast<std::size_t>(size)) == stop_message);
}

}  // namespace edgelog::upgrade
