#include "edge-agent/adapters/enrolment/same_machine.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <set>

namespace edgelog::agent {
namespace {

bool can_bind_to(const addrinfo& address) {
  const int probe = socket(address.ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (probe < 0) return false;
  const bool bound = bind(probe, address.ai_addr, address.ai_addrlen) == 0;
  close(probe);
  return bound;
}

// The empty text stands for every address of this machine.
std::set<std::string> resolved_addresses(const std::string& host) {
  std::set<std::string> all;
  const addrinfo any{};
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), nullptr, &any, &found) != 0) return all;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next)
    all.emplace(reinterpret_cast<const char*>(one->ai_addr), can_bind_to(*one) ? 0 : one->ai_addrlen);
  freeaddrinfo(found);
  return all;
}

}  // namespace

bool is_same_machine(const std::string& host, const std::string& other) {
  if (host == other) return true;
  const std::set<std::string> first = resolved_addresses(host);
  return std::ranges::any_of(resolved_addresses(other), [&](const std::string& one) { return first.contains(one); });
}

}  // namespace edgelog::agent
