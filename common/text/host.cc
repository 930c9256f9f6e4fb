#include "common/text/host.h"

#include <arpa/inet.h>
#include <fmt/format.h>

namespace edgelog::text {
namespace {

std::string_view without_port(std::string_view host) {
  if (host.starts_with('[')) return host.substr(1, host.find(']') - 1);
  return host.find(':') == host.rfind(':') ? host.substr(0, host.find(':')) : host;
}

}  // namespace

std::string host_and_port(std::string_view host, std::uint16_t port) {
  if (host.find(':') == std::string_view::npos) return fmt::format("{}:{}", host, port);
  return fmt::format("[{}]:{}", host, port);
}

bool is_loopback(std::string_view host) {
  const std::string name(without_port(host));
  // Like the resolver, inet_aton() takes 127.1 for an address. It also ignores what follows a space.
  const bool numeric = name.find_first_not_of("0123456789.") == std::string::npos;
  if (in_addr v4{}; numeric && ::inet_aton(name.c_str(), &v4) == 1) return ntohl(v4.s_addr) >> 24 == 127;
  if (in6_addr v6{}; ::inet_pton(AF_INET6, name.c_str(), &v6) == 1) return IN6_IS_ADDR_LOOPBACK(&v6);
  return name == "localhost";
}

}  // namespace edgelog::text
