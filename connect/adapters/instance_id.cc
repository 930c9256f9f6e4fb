#include "connect/adapters/instance_id.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <fstream>

#include "common/base/hash.h"

namespace edgelog::connect {

InstanceId::InstanceId(std::string_view role) : socket_(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  constexpr int workers_max = 64;
  std::uint64_t hash = fnv1a(role);
  for (const char* path : {"/proc/sys/kernel/hostname", "/proc/sys/kernel/random/boot_id"}) {
    std::string line;
    std::getline(std::ifstream(path), line);
    hash = fnv1a(line, hash);
  }
  for (int number = 0; number < workers_max && socket_ >= 0 && text_.empty(); ++number) {
    const std::string name = fmt::format("edgelog-connect-{:016x}-{}", hash, number);
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    name.copy(address.sun_path + 1, sizeof address.sun_path - 1);
    if (::bind(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) text_ = name;
  }
}

InstanceId::~InstanceId() {
  if (socket_ >= 0) ::close(socket_);
}

}  // namespace edgelog::connect
