#pragma once
// Host names and addresses as text. Nothing here asks a resolver.
#include <cstdint>
#include <string>
#include <string_view>

namespace edgelog::text {

// "HOST:PORT", with brackets around an IPv6 address.
std::string host_and_port(std::string_view host, std::uint16_t port);
// Whether `host` is localhost, in 127.0.0.0/8 or ::1. It may have a port, as in a Host header.
bool is_loopback(std::string_view host);

}  // namespace edgelog::text
