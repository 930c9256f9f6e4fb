#pragma once
// What every server on TCP does to its acceptor.
#include <boost/asio/ip/tcp.hpp>
#include <cstdint>
#include <string>

#include "common/base/result.h"

namespace edgelog::io {

Status open_port(boost::asio::ip::tcp::acceptor& acceptor, const std::string& host, std::uint16_t port);

// An IPv4 address that the system shows as IPv6 becomes IPv4 again.
std::string host_text(const boost::asio::ip::tcp::endpoint& endpoint);

}  // namespace edgelog::io
