#include "common/net/listener.h"

#include <boost/asio/ip/v6_only.hpp>
#include <set>
#include <utility>

#include "common/base/log.h"
#include "common/net/tcp_stream.h"

namespace edgelog::io {
namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr Duration accept_pause = milliseconds(100);  // after "too many open files"

// An IPv4 address that the system shows as IPv6 becomes IPv4 again.
std::string host_text(const tcp::endpoint& endpoint) {
  const auto address = endpoint.address();
  if (address.is_v6() && address.to_v6().is_v4_mapped())
    return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).to_string();
  return address.to_string();
}

error_code open_port(tcp::acceptor& acceptor, const tcp::endpoint& endpoint, bool only_address) {
  error_code error;
  acceptor.open(endpoint.protocol(), error);
  if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error && endpoint.address().is_v6()) acceptor.set_option(asio::ip::v6_only(!only_address), error);
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(tcp::acceptor::max_listen_connections, error);
  return error;
}

}  // namespace

// One listening socket.
struct Listener::Port : std::enable_shared_from_this<Port> {
  explicit Port(Listener& listener)
      : owner(listener), acceptor(owner.loop_.context()), again(owner.loop_, [this] { accept(); }) {}

  void accept() {
    acceptor.async_accept([weak = weak_from_this()](const error_code& error, tcp::socket socket) {
      const auto self = weak.lock();
      if (!self) return;
      if (error) {
        self->complain(error.message());
        return self->again.wake_at(boottime_now() + accept_pause);
      }
      self->hand_out(std::move(socket));
      self->accept();
    });
  }

  void hand_out(tcp::socket socket) {
    error_code error;
    socket.set_option(asio::socket_base::keep_alive(true), error);  // detects dead peers
    Hosts hosts;
    if (const auto peer = socket.remote_endpoint(error); !error) hosts.peer = host_text(peer);
    if (const auto local = socket.local_endpoint(error); !error) hosts.local = host_text(local);
    auto stream = open_stream(std::move(socket), owner.tls_, TlsSide::server, {});
    if (!stream) return complain(stream.error().what);
    owner.accepted_(std::move(*stream), hosts);
  }

  void complain(const std::string& why) {
    std::uint64_t suppressed = 0;
    if (complaints.pass(boottime_now(), suppressed)) LOG(warning, "accept: {}", why);
  }

  Listener& owner;
  tcp::acceptor acceptor;
  Alarm again;
  log::RateLimit complaints{1, seconds(10)};
};

Status Listener::start(const std::string& host, std::uint16_t port) {
  const std::string where = "listen on " + host + ":" + std::to_string(port) + ": ";
  error_code error;
  std::set<asio::ip::address> addresses;
  for (const auto& found : tcp::resolver(loop_.context()).resolve(host, "0", tcp::resolver::passive, error))
    addresses.insert(found.endpoint().address());
  if (addresses.empty()) return Error{Code::invalid, where + error.message()};
  std::vector<std::shared_ptr<Port>> ports;
  for (const auto& address : addresses) {
    auto one = std::make_shared<Port>(*this);
    error = open_port(one->acceptor, {address, port}, addresses.size() == 1);
    if (error.value() == EADDRNOTAVAIL || error.value() == EAFNOSUPPORT) continue;
    if (error) return Error{Code::io, where + error.message()};
    port = one->acceptor.local_endpoint(error).port();
    one->accept();
    ports.push_back(std::move(one));
  }
  if (ports.empty()) return Error{Code::io, where + error.message()};
  ports_ = std::move(ports);
  port_ = port;
  return Ok{};
}

}  // namespace edgelog::io
